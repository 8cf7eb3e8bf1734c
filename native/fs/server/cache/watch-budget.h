/* Decides how many inotify(7) watches this server may have. All functions are thread-safe. */
#ifndef DSH_SERVER_WATCH_BUDGET_H
#define DSH_SERVER_WATCH_BUDGET_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* One file server's view of the ledger. */
struct ledger {
	/* A descriptor for the directory, or -1. */
	int directory;
	/* The offset of this server's entry. */
	off_t entry;
};

/* This server's part of the user's inotify(7) limits. */
struct watch_budget {
	pthread_mutex_t lock;
	struct ledger ledger;
	bool has_joined;
	/* What all of the user's file servers may use together. */
	size_t instance_share;
	size_t watch_share;
	/* The watches in use, and how many of them are on directories. */
	size_t count;
	size_t directory_count;
	/* The watches that the ledger records for this server, never fewer than `count`. */
	size_t claim;
	/* How many watches this server should have at most, given the claims of the others. */
	size_t limit;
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

/* Reads the user's inotify limits, and opens the ledger. */
void init_watch_budget(struct watch_budget *budget);
/* Returns true if this server may have an inotify instance. Only the main thread may call this function. */
bool reserve_instance(struct watch_budget *budget);
/* Adapts the limit to the user's other file servers. Returns false if this server has too many watches. */
bool update_watch_budget(struct watch_budget *budget, struct watch_pressure *pressure);
/* Counts one more watch. Returns false if there is no room for it now. */
bool reserve_watch(struct watch_budget *budget, bool is_directory, struct watch_pressure *pressure);
/* Returns true if at least half of the watches are free, and plenty, so that files may be watched before they are needed. */
bool has_spare_watches(struct watch_budget *budget);
/* Returns the number of this server's watches on anything but directories. */
size_t count_file_watches(struct watch_budget *budget);
/* Undoes a successful reserve_watch. */
void release_watch(struct watch_budget *budget, bool is_directory);

#endif
