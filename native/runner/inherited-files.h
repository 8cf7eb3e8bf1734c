/* Opens the files and devices among a command's inherited descriptors, and gives all descriptors their numbers. */
#ifndef DSH_INHERITED_FILES_H
#define DSH_INHERITED_FILES_H

#include "endpoints.h"

/* Opens the files and devices, in the command's mount namespace. Returns false and sets errno on failure. */
bool open_inherited_files(const struct command *command, struct endpoints *ends);
/*
 * Moves the inherited descriptors to the caller's numbers, in the command's process. Descriptors that are in the
 * way move elsewhere, and those in the NULL-terminated list `needed` are updated. Returns false and sets errno on
 * failure.
 */
bool place_inherited_descriptors(const struct command *command, const struct endpoints *ends,
                                 int *const needed[]);

#endif
