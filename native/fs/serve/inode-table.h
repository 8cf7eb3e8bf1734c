/*
 * What the node's kernel knows of the caller's files: inodes, and names in directories. The kernel
 * caches both until it is told to forget them, so this side must know of each.
 */
#ifndef DSH_KNOWN_H
#define DSH_KNOWN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "map.h"
#include "directory-snapshot.h"

/* A name in a directory, as it was looked up. */
struct entry {
	struct file *directory;
	/* NULL: there is no such file, and the kernel knows that. */
	struct file *file;
	struct entry *next_of_hash;
	/* Other names of the file, and what points to this one. */
	struct entry *next_of_file;
	struct entry **place_of_file;
	/* Other names in the directory, and what points to this one. */
	struct entry *next;
	struct entry **place;
	char name[];
};

struct file {
	/* Both as in <linux/fuse.h>. */
	uint64_t nodeid;
	uint64_t nlookup;
	/* Names of this file; the first is where it is opened. */
	struct entry *names;
	/* The directory's own names. */
	struct entry *children;
	/* The status that the kernel has got last. */
	struct statx cached;
	/* The kernel has got attributes or content since it was told last to forget them. */
	bool is_cached;
	/* Other files with the same inode number, on other file systems. */
	struct file *same_inode;
	/* The list of open files that it is in, or NULL; and its neighbours there. */
	struct file_list *list;
	struct file *less_recent;
	struct file *more_recent;
	/* O_PATH. -1: not open. */
	int descriptor;
	/* Open for writing, from the first write until the writer closes the file; or -1. */
	int writer;
	/* The node's handle whose writes went through `writer` last. */
	uint64_t writer_handle;
	/* Of inotify(7), or -1. */
	int watch;
	/* When the node itself has changed it last (struct server). */
	uint64_t own_turn;
	/* When this side has closed it last after writing. */
	uint64_t closed_turn;
	/* How many of the node's open handles have lost a write to it, and the last such error. */
	unsigned failed_handle_count;
	int write_error;
	/* The node has made it. */
	bool is_made;
	/* It is `.ssh`, or below that: nothing may be changed, and of `.ssh` not all is shown (export-policy.c). */
	bool is_ssh;
	bool is_below_ssh;
	/* It is no file of the caller (mount-points.c). */
	const struct place *place;
	/* How many files of the directory were prefetched and not opened yet (lookup.c). */
	unsigned prefetched;
	/* How many files were sent after the last one that was read, and the nodeid of the one behind (readahead.c). */
	unsigned ahead;
	uint64_t next_read;
	struct snapshot listing;
};

/* Sorted by last use. */
struct file_list {
	struct file *least_recent;
	struct file *most_recent;
	size_t count;
};

struct known {
	/* By nodeid, by inode number and by watch. */
	struct map files;
	struct map inodes;
	struct map watches;
	/* By a hash of directory and name. */
	struct map entries;
	size_t entry_count;
	uint64_t last_nodeid;
	/* Files that may be closed to free descriptors; and those that were spared, because they are being written. */
	struct file_list open_files;
	struct file_list spared_files;
	/* How many `descriptor` and `writer` fields are open. */
	size_t descriptor_count;
	/* Of inotify(7). */
	int notices;
};

struct file *known_file(const struct known *known, uint64_t nodeid);
/* The file of that identity; NULL: it is not known. */
struct file *known_identity(const struct known *known, const struct statx *status);
struct file *known_add(struct known *known, const struct statx *status);
/* Call it after known_drop_identity. */
void known_identify(struct known *known, struct file *file, const struct statx *status);
/* The file's inode number may soon be that of another one. */
void known_drop_identity(struct known *known, struct file *file);
/* The kernel has forgotten the file so many times; frees it if that were all. */
void known_forget(struct known *known, struct file *file, uint64_t nlookup);

/* Stores a descriptor in `field`, the closed `descriptor` or `writer` of a file, and counts it. */
void known_keep(struct known *known, int *field, int descriptor);
/* Closes such a field, if it is open. Returns the result of close(2). */
int known_close(struct known *known, int *field);
/* Moves the file to the most recent end of `list`. NULL only removes it from its current list. */
void move_to_list(struct file *file, struct file_list *list);

struct entry *known_entry(const struct known *known, const struct file *directory, const char *name);
/* The name means this file now; NULL: there is none. */
void known_name(struct known *known, struct file *directory, const char *name, struct file *file);
void known_unname(struct known *known, struct entry *entry);

bool is_same_file(const struct statx *one, const struct statx *other);

#endif
