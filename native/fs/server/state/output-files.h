/*
 * Stops a command that feeds on its own redirected output, as in `dsh cat *.txt >all.txt`. Programs cannot notice
 * that themselves, because their output is a pipe. Reading the file is still permitted, as for copying a job's log.
 */
#ifndef DSH_SERVER_OUTPUT_FILES_H
#define DSH_SERVER_OUTPUT_FILES_H

#include "server/commands/commands.h"

/*
 * Records that a command reads a file, which it has just opened if `is_new_reader`. Returns false, and fails the
 * command, if that is its output file and has more than doubled since the command last opened it.
 */
bool check_output_read(struct filesystem *fs, struct command *command, struct inode *inode,
                       bool is_new_reader);

#endif
