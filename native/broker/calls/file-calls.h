/* The intercepted calls on files, for which FUSE has no request. */
#ifndef DSH_FILE_CALLS_H
#define DSH_FILE_CALLS_H

#include "call.h"

/* Responds to flock(2), syncfs(2) or sync(2), now or from another thread. Blocks only if it is out of threads. */
void handle_file_call(const struct call *call);
/*
 * Tells the file server of a recipe command's connect(2) beforehand, because a lost node can report nothing. Blocks
 * for a round trip. Returns LEAVE_TO_KERNEL, or an errno value if the command may already be running elsewhere.
 */
int report_connection(const struct call *call);

#endif
