/*
 * Has the remote node kill the processes whose program has been overwritten, before they run a mix of old and new
 * code.
 */
#ifndef DSH_SERVER_PROGRAM_CHANGES_H
#define DSH_SERVER_PROGRAM_CHANGES_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"
#include "wire/hash.h"

/* Records that the remote node has read or opened a file, which it may be running. */
void record_program_use(struct filesystem *fs, struct inode *inode);
/* Remembers the hash that is sent for a block of a program, to tell later whether the content has changed. */
void record_block_hash(struct filesystem *fs, struct inode *inode, uint64_t index,
                       const uint8_t hash[HASH_BYTES]);
/*
 * Calls report_program_change if the file's status or the inotify event `mask`, which may be 0, shows new content.
 * Call it before updating the cached status.
 */
void report_if_overwritten(struct filesystem *fs, struct inode *inode, const struct statx *current,
                           uint32_t mask);
/* Makes the remote node kill the processes that run the file, because its content is gone. */
void report_program_change(struct filesystem *fs, struct inode *inode);
/* Handles MESSAGE_PROGRAM_KILLED, whose body starts at `id`. Returns false on a protocol violation. */
bool on_program_killed(struct server *server, const uint32_t *id, size_t length);

#endif
