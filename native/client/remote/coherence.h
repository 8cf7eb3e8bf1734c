/*
 * The client's side of the barrier (coherence-barrier.h). Before the command, it reports the state of the
 * files here. After the command, it makes sure that changes made on the node are visible here.
 */
#ifndef DSH_COHERENCE_H
#define DSH_COHERENCE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "buffer.h"
#include "mount-kind.h"
#include "options/options.h"
#include "outcome.h"

/*
 * Adds the fields of START that describe the command's files as this side sees them. Returns false if the
 * files need no check after the command.
 */
bool put_coherence(struct buffer *buffer, const struct options *options, enum mount_kind mount);
/*
 * argument-files.c: adds a report of each file that the words of a command name, at most 1,024. Only files on `device`,
 * that of the current directory, and on network file systems count. `words` ends in NULL.
 */
void put_known_files(struct buffer *buffer, char *const words[], dev_t device);
/*
 * Waits until this side sees what the reports from `node` say; there may be none. Files that stay
 * different are reported to the user and turn a success into a failure.
 */
void coherence_settle(const struct options *options, const char *node, struct buffer *reports,
                      struct outcome *outcome);

/*
 * Runs work that asks a file server, which may not answer. The user is told about a long wait for the path
 * `*awaited`, where "." is the current directory. Returns false if the work was not done within the time
 * limit for files, or could not start. The user has been told then, and the work may still go on.
 */
bool have_patience(const struct options *options, const char *_Atomic *awaited, void (*work)(void *argument),
                   void *argument);

#endif
