/* Sends the hashes and the content of files. To "push" a file is to send it before it is requested. */
#ifndef DSH_SERVER_FILE_BLOCKS_H
#define DSH_SERVER_FILE_BLOCKS_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"
#include "wire/wire.h"

/* What is pushed of a file: its hashes, with or without BLOCKS_LIKELY, or also its content. */
enum push_kind { PUSH_HASHES, PUSH_LIKELY_HASHES, PUSH_CONTENT };

/* Returns the label of a request's content. Content that is ahead of the reader gets a flow of its own. */
struct message_label label_content(enum message_type type, uint32_t command, uint64_t nodeid,
                                   const struct fetch_in *in);
/*
 * Sends the first turn's worth of what `in` asks for, completing `blocks`. Returns 0 or an errno value, which is
 * EAGAIN if the file has just shrunk.
 */
int send_blocks(struct filesystem *fs, struct inode *inode, int descriptor, const struct fetch_in *in,
                struct file_blocks blocks);
/* Shortens a request to the blocks that a file of this size has. send_blocks requires that. */
void limit_to_file(struct fetch_in *in, uint64_t file_bytes);
/* Changes a request to what remains after a turn. Returns false if nothing does. */
bool advance_fetch(struct fetch_in *in);
/* Pushes a file of at most DATA_BYTES_MAX. Overwrites the response buffer. Returns false if nothing was sent. */
bool push_small_file(struct filesystem *fs, struct inode *inode, uint32_t command, enum push_kind kind);
/*
 * Queues a task that pushes a file's hashes, upon which the node fetches what it lacks of a small file. The file is
 * expected to be read through the kind of mount that `is_system_mount` names.
 */
void push_file(struct filesystem *fs, const struct inode *inode);

#endif
