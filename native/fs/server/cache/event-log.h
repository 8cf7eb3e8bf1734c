/*
 * The recent inotify(7) events of a watch group, in a ring. Whichever member needs to be up to date moves the kernel's
 * queue into the log, and each member reads the log at its own pace. So none ever waits for a slow one.
 */
#ifndef DSH_SERVER_EVENT_LOG_H
#define DSH_SERVER_EVENT_LOG_H

#include <stdint.h>
#include <sys/inotify.h>

#include "watch-group.h"

typedef void event_handler(void *context, const struct inotify_event *event);

/* Returns the position of the next event that will be logged. */
uint64_t get_log_end(const struct watch_group *group);
/*
 * Calls `handle` for every event from `position` on that the kernel has queued so far, and advances `position`. Events
 * that were lost appear as IN_Q_OVERFLOW.
 */
void read_event_log(struct watch_group *group, uint64_t *position, event_handler *handle, void *context);

#endif
