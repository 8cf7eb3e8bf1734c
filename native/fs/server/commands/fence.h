/*
 * Fencing: once dsh has reported a command as lost or killed, the user may write to its files or run it again. Its
 * requests may still be queued here or in the network, so they must no longer change anything.
 */
#ifndef DSH_SERVER_FENCE_H
#define DSH_SERVER_FENCE_H

#include "commands.h"

/*
 * Fences a command, and asks the workers to release its files. With `keeps_files`, they stay open and locked, and
 * the daemons that it has left behind are exempt.
 */
void fence_command(struct server *server, struct command *command, bool keeps_files);
/* Returns true once a fenced command has no change in progress, and its files have been released. */
bool is_fence_complete(const struct command *command);
/* Returns false if a fence applies to the request. Otherwise no fence is complete until end_change is called. */
bool begin_change(struct server *server, struct command *command, const struct fuse_in_header *header);
/* Ends what a successful begin_change has begun. */
void end_change(struct server *server, struct command *command);

#endif
