/*
 * The client's side of the coherence barrier (see coherence-barrier.h). After a remote command exits, the
 * client waits until the command's changes are visible on the local node.
 */
#ifndef DSH_COHERENCE_H
#define DSH_COHERENCE_H

#include <stdbool.h>

#include "buffer.h"
#include "options/options.h"
#include "process/outcome.h"

/*
 * Waits until the local node sees the files that the command changed on `node`. `reports` holds a snapshot of
 * each such file's attributes on that node (see file-report.h), and may be empty. If files still differ after
 * the timeout, prints their paths and replaces exit status 0 with EXIT_INCOHERENT.
 */
void wait_for_coherence(const struct options *options, const char *node, struct buffer *reports,
                        struct outcome *outcome);

/*
 * Runs `work(argument)` in a thread, because the work may block on an NFS server, and waits at most
 * --coherence-timeout for it. `*current_path` is the path that the work is accessing. If the wait exceeds a few
 * seconds, a notice with that path is printed. Returns false, after printing an error, if the work timed out or
 * could not start. After a timeout, the thread may still be running.
 */
bool run_with_coherence_timeout(const struct options *options, const char *_Atomic *current_path,
                                void (*work)(void *argument), void *argument);

#endif
