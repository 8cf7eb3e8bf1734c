/*
 * --detach: dsh goes on in the background, and does there what it always does. A keeper process, in a session of its
 * own, writes its output to a file and notes how it ended (job-directory.h).
 */
#ifndef DSH_DETACHED_H
#define DSH_DETACHED_H

#include "options/options.h"
#include "outcome.h"

/*
 * Returns in the background, with the job's name, such as d3. The keeper reads `*outcome` when that process has ended.
 * The caller's process ends as soon as the job runs, waits or is refused.
 */
const char *detach(const struct options *options, char *const words[], struct outcome **outcome);

/* These do nothing in the foreground. The first one lets the caller go on; `node` is this machine's name. */
void detached_accepted(const uint8_t *node, size_t length);
void detached_started(const char *node);

#endif
