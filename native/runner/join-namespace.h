/*
 * The view of a caller's files that commands join if this node does not share them. `dsh-files mount` makes it
 * (native/fs/mount/mount-namespace.c), and it lasts as long as that process.
 */
#ifndef DSH_VIEW_H
#define DSH_VIEW_H

#include <stdbool.h>

#include "command.h"

/*
 * Moves this process into the command's view, if it has one. Its user then has the caller's number. Returns false
 * if the view is gone; `failure` says so.
 */
bool join_view(const struct command *command, struct failure *failure);

/*
 * Whether the view is still there. If not, the command's status means nothing: the caller's side notices as
 * well, and reports the command as lost.
 */
bool has_files(const struct command *command);

/*
 * Adds the node's GPU drivers to PATH and LD_LIBRARY_PATH. `variables` has room for one more than `count`. Returns the
 * new count.
 */
size_t add_drivers(char **variables, size_t count);

#endif
