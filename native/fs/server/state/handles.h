/*
 * The files that remote processes have open for writing, and the writes that have failed. Files that are only read
 * have no handle, because the remote node opens them without a round trip.
 */
#ifndef DSH_HANDLES_H
#define DSH_HANDLES_H

#include "server/commands/commands.h"
#include "server/runtime/filesystem.h"

/* A file that a remote process has opened for writing. It belongs to the worker of the file's filesystem. */
struct handle {
	/* FUSE's `fh`, which is the ID of the request that opened the file. */
	uint64_t id;
	struct inode *inode;
	/* The inode's next handle. */
	struct handle *next;
	/* The command that opened the file, and to which the handle's errors go. */
	struct command *command;
	/* The flags for open(2), and the descriptor, which is -1 after an eviction (descriptor-cache.c). */
	int flags;
	int descriptor;
	/* True if the open created or truncated the file, so that writing destroys no earlier data. */
	bool was_empty;
	/* True if the handle has been written since the last FLUSH. */
	bool is_dirty;
	/* The errno value of the first failed write, with which every later write, fsync and close fails. */
	int error;
};

/* handles.c */

/* Adds a handle, which takes ownership of `descriptor`. The ID must not be in use. */
struct handle *add_handle(struct filesystem *fs, uint64_t id, struct inode *inode, struct command *command,
                          int descriptor, int flags);
/* Returns the inode's handle with this ID, or NULL. */
struct handle *find_handle(const struct filesystem *fs, const struct inode *inode, uint64_t id);
/* Returns the handle's descriptor, reopening the file after an eviction, or -1 with errno set. */
int get_handle_descriptor(struct filesystem *fs, struct handle *handle);
/* Makes a network filesystem write the handle's data back, as close(2) would, and records any failure. */
void flush_handle(struct filesystem *fs, struct handle *handle);
/* Closes the handle's descriptor if it is open, and records any failure. */
void close_handle_descriptor(struct filesystem *fs, struct handle *handle);
/* Tells the agent that the handle's command did not get to close this file. Only the first few are reported. */
void report_open_file(struct filesystem *fs, const struct handle *handle);
/* Closes and frees a handle. */
void remove_handle(struct filesystem *fs, struct handle *handle);
/* Tells the remote node how much it may write without waiting, if that has changed. `descriptor` is a file's, or -1. */
void update_write_credit(struct filesystem *fs, int descriptor);

/* failed-writes.c */

/* The bytes from `start` up to, but not including, `end`. */
struct byte_range {
	uint64_t start;
	uint64_t end;
};

/* Stands for a failure that could concern any part of a file. */
#define WHOLE_FILE ((struct byte_range){0, UINT64_MAX})

/*
 * Records that a range could not be written, and makes the error stick to the handle. `is_reported` says that the
 * program gets the error from write(2) or fsync(2).
 */
void record_failed_write(struct filesystem *fs, struct handle *handle, struct byte_range range, int error,
                         bool is_reported);
/*
 * Records that a command now learns of its lost writes to a file: all of them, or only those of `handle` if that
 * is not NULL. Returns the errno value of one such write, or 0 if there was none.
 */
int report_to_program(struct server *server, const struct command *command, const struct inode *inode,
                      const struct handle *handle);
/* Records a successful write, which may repair an earlier failure. */
void record_rewrite(struct server *server, const struct handle *handle, struct byte_range range,
                    bool is_append);
/* Records that a command has truncated a file to `size` bytes. Removing a file counts as truncating it to 0. */
void record_truncation(struct server *server, const struct command *command, const struct inode *inode,
                       uint64_t size);
/*
 * Checks that a command may remove, replace, truncate or overwrite a file. `inode` is NULL if the file is unknown.
 * Returns 0, or the errno value of a lost write to another file.
 */
int check_destruction(struct server *server, const struct command *command, const struct inode *inode);
/* Returns the errno value of a write to this file that the command has lost, or 0. */
int find_lost_write(struct server *server, const struct command *command, const struct inode *inode);
/* Returns the errno value of any command's failed write to this file, or 0. */
int find_failed_write(struct server *server, const struct inode *inode);
/* Fails a command that has exited if it has lost writes, and discards its records. */
void report_lost_writes(struct server *server, struct command *command);

#endif
