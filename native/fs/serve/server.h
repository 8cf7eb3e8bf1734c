/*
 * `dsh-files serve`: carries out what the node's kernel requests, with the rights of the caller, and tells
 * that kernel what has changed since. One process serves one node.
 */
#ifndef DSH_SERVER_H
#define DSH_SERVER_H

#include <linux/fuse.h>
#include <stdbool.h>

#include "inode-table.h"
#include "export-policy.h"
#include "wire.h"

/* Locks that commands at the node take. The kernel here holds them, so they also keep out everybody else. */
struct locks {
	struct lock_holder *holders;
	size_t holder_count;
	/* In the order in which they asked. */
	struct lock_waiter *waiters;
};

struct server {
	struct wire wire;
	struct known known;
	struct shown shown;
	struct place *places;
	struct locks locks;
	/* By handle: the first error of a write (write-errors.c). */
	struct map write_errors;
	/* So does the node's kernel, not only the caller. */
	bool knows_everybody;
	/* The request comes from the mount of system directories. */
	bool is_of_system;
	/* Of the node. */
	uint64_t request_count;
	/* Grows whenever all notices of changes have been read. */
	uint64_t turn;
	/* The turn in which the node itself has last changed a file. */
	uint64_t own_turn;
	/* Whether notices have come, and when to look at them. */
	bool have_changes;
	int64_t changes_ms;
	/* How often the node's kernel was told to forget something. */
	uint64_t invalidations;
	/* Of names that the node's kernel may know. */
	size_t names_max;
	/* poll(2) reports when something is mounted or unmounted. */
	int mount_table;
	/* mount-workers.c */
	struct mount *mounts;
	uint64_t last_mount;
	bool is_child;
	bool is_automounter;
	/* A pipe, which can be read when a file is on the disk (fsync.c). */
	int synced[2];
	unsigned sync_count;
	int descriptors_max;
	size_t watches_max;
	/* The home directory. */
	struct statx home;
	const char *home_path;
};

/* serve.c. `words`: the home directory, and the remote shell with the command that starts the other end. */
int serve(char *const words[]);

/* remote-shell.c. Returns the socket that is the remote shell's input and output, or -1 and errno. */
int start_shell(char *const words[]);
/* The other end begins after its preamble. False: something else has come, and too much of it. */
bool skip_preamble(struct wire *wire, bool *is_found);

/* mount-points.c: the node is to mount its own directory or file there. */
void add_place(struct server *server, const char *path, bool is_directory);
/* The kernel may know what was there before. */
void forget_path(struct server *server, const char *path);
/* All that no node gets from the caller. */
void add_places_of_kernel(struct server *server);
/* The system directories that the caller lacks. */
void add_places_of_system(struct server *server);

/* dispatch.c: carries a request out and answers. False: it breaks the protocol. */
bool on_request(struct server *server, const uint8_t *bytes, size_t length);

/* invalidation.c: what the node's kernel has cached. Both tell it to forget that. */
void invalidate_name(struct server *server, const struct file *directory, const char *name);
void invalidate_file(struct server *server, struct file *file);
/* Tells the node that paths may still lead to this file there, or to what is in it. */
void report_replaced(struct server *server, const struct file *file);
/* Invalidates the file if its status is not the cached one. */
void compare_with_cached(struct server *server, struct file *file, const struct statx *now);
/* Call it with the status that an answer has. */
void note_answer(struct server *server, struct file *file, const struct statx *status);
/* Has the node evict its unused names if it knows too many. */
void limit_names(struct server *server);
/* False: the node has ignored evictions, and gets no new names. */
bool has_room_for_name(const struct server *server);
/*
 * remote-changes.c: the node's kernel has changed this file itself. `note_own_change`: the answer has the new attributes.
 * `refresh`: the kernel has dropped its own, and will ask. `refresh_written`: the same, and more will be written.
 * `compare_own`: it keeps them, except for the ctime and the names that it has removed, and must hear if anything
 * else differs.
 */
void note_own_change(struct server *server, struct file *file);
void refresh(struct server *server, struct file *file);
void refresh_written(struct server *server, struct file *file);
void compare_own(struct server *server, struct file *file, uint32_t removed_names);

/* local-changes.c: handles all changes of files until now. Linux reports each before the call that made it returns. */
void handle_changes(struct server *server);
/* The same, but many changes at a time. Call it in each turn, after a wait of at most changes_wait_ms. */
void handle_changes_soon(struct server *server, bool have_come);
/* -1: until notices come. */
int changes_wait_ms(const struct server *server);
/* Something was mounted or unmounted, and hides what the kernel has cached. */
void handle_mounts(struct server *server);
/* Whether any name leads to it, also one that the node has not asked for yet. */
bool has_name(const struct file *file);
/* Somebody here has given the name to another file, or removed it. */
void lose_name(struct server *server, struct entry *entry);
/*
 * From now on, its changes are reported, and those of names in it. False: the kernel must not cache
 * them.
 */
bool watch_file(struct server *server, struct file *file);
/*
 * Its directory does not report all changes of it: it may have other names, or be a directory. Ordinary
 * files with one name are watched once they are read.
 */
bool needs_own_watch(const struct statx *status);
/* Whether all changes of the file are reported, by a watch of it or of its directory. */
bool is_reported(const struct file *file, const struct statx *status);

/* open-inode.c. All known files are below that path. Returns false and errno if it fails. */
bool open_root(struct server *server, const char *path);
/*
 * Opens a known file (O_PATH), if it is still what it was. Returns 0 or the error. This may close files that were not
 * opened recently, so a loop over many files must reopen its directory each time.
 */
int open_known(struct server *server, struct file *file);
/* The same for a directory in which something is looked for. Automounters mount only then, and it becomes what they mount. */
int enter_directory(struct server *server, struct file *directory);
/* Returns a descriptor, or -1 and errno. */
int open_contents(struct server *server, struct file *file, int flags);
/* Returns the file's own writer, or one that return_writer closes; or -1 and errno. */
int borrow_writer(struct server *server, struct file *file);
/* Returns `error`, the result of the work on the descriptor, or else the error of closing it. */
int return_writer(struct server *server, struct file *file, int descriptor, int error);
/* The path that leads to the open file itself. */
const char *link_of(const struct file *file, char link[64]);
int read_status(int directory, const char *name, struct statx *status);

/* descriptor-cache.c: raises the soft limit to the hard one, and returns it. */
int raise_descriptor_limit(void);
/* Closes the least recently used files until a request has enough descriptors. */
void make_room(struct server *server);
/* Closes files that nobody writes, so that their file systems can be unmounted, except for those of / and the home. */
void release_mounts(struct server *server);

/* write-errors.c: the first error of a write through the node's handle, or 0. */
int write_error_of(const struct server *server, uint64_t handle);
void clear_write_error(struct server *server, struct file *file, uint64_t handle);
void record_write_error(struct server *server, struct file *file, uint64_t handle, int error);
/* Closes the file's writer, if it is open. An error goes to the handle that wrote last. */
void close_writer(struct server *server, struct file *file);
/* Call it before a handle uses the file's writer, so that the handle does not get the delayed error of another one. */
void switch_writer(struct server *server, struct file *file, uint64_t handle);

/* lookup.c: a file was opened at the node, and its content was there. */
void note_opened(struct file *file);

/* fsync.c: reports that a file is on the disk. */
void answer_synced(struct server *server);

/* locks.c: nobody tells when a lock is free again, so this tries again for all who wait. */
void retry_locks(struct server *server);
/* For poll(2): how long until then, or -1 if nobody waits. */
int retry_wait_ms(const struct locks *locks);

#endif
