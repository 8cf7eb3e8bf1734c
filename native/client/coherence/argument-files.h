/* Reports the state of the files that a command's arguments name, for the coherence barrier. */
#ifndef DSH_ARGUMENT_FILES_H
#define DSH_ARGUMENT_FILES_H

#include <sys/types.h>

#include "buffer.h"

/*
 * Adds a COMMAND_TAG_ARGUMENT_FILES field for each file that the NULL-terminated `argv` names, up to 1,024 files. Each
 * field holds a file report, which is a snapshot of the file's attributes (file-report.h). A file is reported
 * only if it is on a network filesystem or on `cwd_device`, the device of the current directory.
 */
void put_argument_files(struct buffer *buffer, char *const argv[], dev_t cwd_device);

#endif
