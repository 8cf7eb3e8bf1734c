/*
 * Implements --detach. The client forks into the background, where it runs the command as usual. A
 * supervisor process in a new session logs the command's output and records its exit status (see
 * job-directory.h).
 */
#ifndef DSH_DETACH_H
#define DSH_DETACH_H

#include "options/options.h"
#include "outcome.h"

/*
 * Implements --detach=NODE. Returns the options for running `dsh --detach ...` on NODE as an ordinary remote
 * command. Removes "=NODE" from `argv`.
 */
const struct options *build_remote_detach_options(const struct options *original, char *argv[]);

/*
 * Forks into the background. Only the background client, which runs the command, returns from this function; it
 * gets the job ID, such as d3. Points `*outcome` to shared memory, which the supervisor reads when the
 * background client exits. The foreground process exits as soon as the job is running, pending or rejected.
 */
const char *detach(const struct options *options, char *const argv[], struct outcome **outcome);

/*
 * Lets the foreground process print the job ID and exit. `node` is the local node's name, not NUL-terminated.
 * Does nothing without --detach.
 */
void detach_notify_accepted(const uint8_t *node, size_t length);
/* Records the node that runs the job. Does nothing without --detach. */
void detach_notify_started(const char *node);

#endif
