/*
 * Gives a command the regular file that is the caller's stdin, by the first of these methods that works:
 *
 * 1. Open the same file by its path. Only what the command reads is transferred.
 * 2. Create a read-only copy in memory, if START includes the content. This suits small files that have no name
 *    on this node, such as here-documents and secrets.
 * 3. Keep the pipe that any other stdin gets. The runner then asks the client for the data (job.c).
 */
#ifndef DSH_RUNNER_INPUT_FILE_H
#define DSH_RUNNER_INPUT_FILE_H

#include "command/command.h"

/*
 * Returns a close-on-exec descriptor that is positioned at the caller's file offset, or -1 if the command must
 * read a pipe. Sets `*method` in both cases. Call it in the command's mount namespace.
 */
int open_input_file(const struct command *command, enum input_method *method);

#endif
