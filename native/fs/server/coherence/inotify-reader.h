/* The source of local changes. Whichever thread needs to be up to date reads it for all workers. */
#ifndef DSH_SERVER_INOTIFY_READER_H
#define DSH_SERVER_INOTIFY_READER_H

#include "buffer.h"
#include "server/runtime/filesystem.h"

/* Queues all pending inotify events for their workers. Returns the count to pass to are_events_handled. */
uint64_t distribute_events(struct server *server);
/* Returns all pending events. The caller frees them, and calls finish_events if there were any. */
struct buffer take_events(struct filesystem *fs);

#endif
