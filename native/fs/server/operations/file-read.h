/* Reads files for the remote node, and records what it has used. */
#ifndef DSH_SERVER_FILE_READ_H
#define DSH_SERVER_FILE_READ_H

#include "request.h"

/* Handles READ. */
int do_read(struct filesystem *fs, struct request *request, const struct fuse_read_in *in);
/*
 * Opens the request's file in order to send its content or hashes, and makes sure that the node will learn of later
 * changes. `handle_id` may be 0. Returns a descriptor that must be closed after use, or -1 with errno set.
 */
int begin_read(struct filesystem *fs, const struct request *request, uint64_t handle_id);
/*
 * Begins a read like begin_read, for a file that no process has asked for. It fails for a file that is private, is
 * being written, has a failed write or gets no watch.
 */
int begin_speculative_read(struct filesystem *fs, struct inode *inode);
/* Records that a process of the command with this ID, which may be 0, reads or runs the file. */
void record_read(struct filesystem *fs, struct inode *inode, uint32_t command);
/* Reads like pread(2), but returns less than `length` only at the end of the file. */
ssize_t read_fully(int descriptor, void *bytes, size_t length, uint64_t offset);
/* Pushes the file's attributes, which the kernel requests after a read in order to get the new atime. */
void push_attributes_after_read(struct filesystem *fs, struct inode *inode, int descriptor);
/* Handles LSEEK, which the kernel sends for SEEK_DATA and SEEK_HOLE. Programs use those to copy sparse files. */
int do_lseek(struct filesystem *fs, struct request *request, const struct fuse_lseek_in *in);
/* Tells the agent that a command has needed an open directory's listing or an open file's content, once. */
void report_use(struct filesystem *fs, struct inode *inode, uint32_t command);

#endif
