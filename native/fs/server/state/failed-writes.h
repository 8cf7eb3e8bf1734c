/*
 * The writes that have failed, and the checks that keep a command from destroying data because of
 * them.
 *
 * After any failed write, every later write(2), fsync(2) and close(2) on its handle fails too.
 */
#ifndef DSH_SERVER_FAILED_WRITES_H
#define DSH_SERVER_FAILED_WRITES_H

#include "server/commands/commands.h"

/* The records of all filesystems, keyed by inode number. */
struct failed_writes {
	pthread_mutex_t lock;
	struct map by_ino;
};

/* The bytes from `start` up to, but not including, `end`. */
struct byte_range {
	uint64_t start;
	uint64_t end;
};

/* The range of a failure that could concern any part of a file. */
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
int report_to_program(struct failed_writes *failed_writes, const struct command *command,
                      const struct inode *inode, const struct handle *handle);
/* Records a successful write, which may repair an earlier failure. */
void record_rewrite(struct failed_writes *failed_writes, const struct handle *handle, struct byte_range range,
                    bool is_append);
/* Records that a command has truncated a file to `size` bytes. Removing a file counts as truncating it to 0. */
void record_truncation(struct failed_writes *failed_writes, const struct command *command,
                       const struct inode *inode, uint64_t size);
/* Returns the errno value of a write to this file that the command has lost, or 0. */
int find_lost_write(struct failed_writes *failed_writes, const struct command *command,
                    const struct inode *inode);
/* Returns the errno value of any command's failed write to this file, or 0. */
int find_failed_write(struct failed_writes *failed_writes, const struct inode *inode);
/*
 * Checks that a command may remove, replace, truncate or overwrite a file. `inode` is NULL if the file is unknown.
 * Returns 0, or the errno value of a lost write to another file.
 */
int check_destruction(struct failed_writes *failed_writes, const struct command *command,
                      const struct inode *inode);
/* Fails a command that has exited if it has lost writes, and discards its records. */
void report_lost_writes(struct failed_writes *failed_writes, struct command *command);

#endif
