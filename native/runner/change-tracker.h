/*
 * Observes which files a command changes, with inotify(7): in its current directory, in those that
 * its arguments name, and in new ones below these.
 *
 * It sees all changes made on this node, by any process, but none made on another node. It misses a
 * file that is changed under a name in another directory.
 */
#ifndef DSH_OBSERVER_H
#define DSH_OBSERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "coherence-barrier.h"
#include "buffer.h"

enum {
	OBSERVED_DIRECTORIES_MAX = 512,
	CHANGED_PATHS_MAX = 16384,
};

struct observed_directory {
	int watch;
	char *path;
	/* Too much has changed in it to report each path. */
	bool is_all_changed;
};

struct observer {
	int events;
	/* Readable when observing should stop. */
	int stop;
	struct observed_directory directories[OBSERVED_DIRECTORIES_MAX];
	size_t directory_count;
	/* In the order in which they were changed first, and the same as a tree of tsearch(3). */
	const char *changed[CHANGED_PATHS_MAX];
	size_t changed_count;
	void *changed_tree;
	/* The one of these that was created or written last. It has the newest ctime of the server. */
	const char *stamped;
	/* Some directories could not be observed. */
	bool is_incomplete;
};

/* `observer` must be zero. False: see errno. */
bool observer_open(struct observer *observer);
/* Observes a directory. Adding one twice does no harm. */
void observer_add(struct observer *observer, const char *directory);
/* Reads events until `stop` is readable, and then the remaining ones. */
void observer_run(struct observer *observer);
/*
 * Writes a report of each changed path, with its current state on the server. Returns the newest
 * ctime that the server has set for a change, in ns since 1970; 0: not known.
 */
uint64_t observer_report(const struct observer *observer, struct barrier *barrier, struct buffer *reports);

#endif
