/* Adds and removes the watches of a group, on behalf of one member. */
#ifndef DSH_SERVER_SHARED_WATCHES_H
#define DSH_SERVER_SHARED_WATCHES_H

#include <stdint.h>

#include "watch-budget.h"

/* A watch that the kernel has returned, and that another member may remove until it is held. */
struct watch_candidate {
	const char *path;
	uint32_t mask;
	enum watch_kind kind;
	/* The watch descriptor, or -1 with errno set. */
	int watch;
	/* How many watches the group had removed before. */
	uint64_t removal_count;
};

enum hold_result { WATCH_HELD, WATCH_REFUSED, WATCH_REMOVED };

/* Calls inotify_add_watch(2). It takes no lock, because it may wait for a disk. */
struct watch_candidate find_watch(struct watch_group *group, const char *path, uint32_t mask,
                                  enum watch_kind kind);
/* Makes this server a holder of a watch that it does not hold yet. After WATCH_REMOVED, start over. */
enum hold_result hold_watch(struct watch_budget *budget, const struct watch_candidate *candidate,
                            struct watch_pressure *pressure);
/* Undoes hold_watch. The caller must have locked the group. */
void drop_shared_watch(struct watch_budget *budget, int watch, enum watch_kind kind);

#endif
