/* Decides how many inotify(7) watches this server may have. All functions are thread-safe. */
#ifndef DSH_SERVER_WATCH_BUDGET_H
#define DSH_SERVER_WATCH_BUDGET_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "watch-group.h"

/* The kinds of watches, which are given up in different ways. */
enum watch_kind { WATCH_FILE, WATCH_DIRECTORY, WATCH_KIND_COUNT };

/* This server's part of the user's inotify(7) limits. The group's lock guards it. */
struct watch_budget {
	struct watch_group *group;
	/* What all of the user's file servers may use together. */
	size_t instance_share;
	size_t watch_share;
	/* The watches that this server holds, whether or not others do too. */
	atomic_size_t counts[WATCH_KIND_COUNT];
	/* The earliest time for the next prune, and the pause that leads up to it. */
	int64_t next_prune_ms;
	int64_t prune_pause_ms;
};

/* What the server must do to stay within its budget. */
struct watch_pressure {
	/* True if some file watches must be dropped. */
	bool should_evict;
	/* True if the remote kernel must evict its unused directories. */
	bool should_prune;
};

/* Reads the user's inotify limits, and counts this server among the members of its group. */
void init_watch_budget(struct watch_budget *budget, struct watch_group *group);
/* Returns true if the group may use an inotify instance. */
bool reserve_instance(struct watch_budget *budget);
/* Adapts the limit to the user's other groups. Returns false if this server has too many watches. */
bool update_watch_budget(struct watch_budget *budget, struct watch_pressure *pressure);
/* Returns true if at least half of the watches are free, and plenty, so that files may be watched before they are needed. */
bool has_spare_watches(const struct watch_budget *budget);

/* The callers of the remaining functions must have locked the group. */

/* Counts one more watch. Returns false if it is new to the group, and there is no room for it now. */
bool reserve_watch(struct watch_budget *budget, enum watch_kind kind, bool is_new,
                   struct watch_pressure *pressure);
/* Undoes a successful reserve_watch. `is_last` says that no other member holds the watch. */
void release_watch(struct watch_budget *budget, enum watch_kind kind, bool is_last);
/* Stops counting this server among the members. */
void end_watch_budget(struct watch_budget *budget);

#endif
