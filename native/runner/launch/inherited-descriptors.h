/* Gives a command its descriptors above 2. */
#ifndef DSH_INHERITED_DESCRIPTORS_H
#define DSH_INHERITED_DESCRIPTORS_H

#include "command/endpoints.h"

/*
 * Moves the inherited descriptors to the caller's numbers, in the command's process. Descriptors that are in the
 * way move elsewhere, and those in the NULL-terminated list `needed` are updated. Returns false and sets errno on
 * failure.
 */
bool place_inherited_descriptors(const struct command *command, const struct endpoints *ends,
                                 int *const needed[]);

#endif
