/*
 * Batches a recipe's acknowledged writes, because an assembler writes a few KiB at a time, and each message wakes
 * three processes on the caller's node. The batch is simply the send queue, left unflushed. The result of a sync point
 * may wait in it too. Any other message ends it, so the order of messages stays the same, and
 * no request that a process waits for is delayed.
 */
#ifndef DSH_WRITE_BATCH_H
#define DSH_WRITE_BATCH_H

#include "wire/wire.h"

/* The size at which a batch is sent at once. */
enum { BATCH_BYTES_MAX = 128 * 1024 };

/* The messages that may wait in the send queue. A zeroed struct is an empty batch. */
struct write_batch {
	/* The length of the send queue after the last batched message, and that message's offset in it. */
	size_t end;
	size_t last_offset;
	int64_t deadline_ms;
};

/* Lets the message that has just been queued at `offset` wait, provided that all earlier ones may. */
void add_to_batch(struct write_batch *batch, const struct wire *wire, size_t offset);
/* Returns true if a WRITE of `command` continues the last message of the batch. */
bool can_merge_write(const struct write_batch *batch, const struct wire *wire,
                     const struct fuse_in_header *header, uint32_t command);
/* Appends the data of such a WRITE to that message. */
void merge_write(struct write_batch *batch, struct wire *wire, const struct fuse_in_header *header);
/* Returns how long the send queue may stay unflushed. Once it may not, ends the batch and returns -1. */
int update_batch(struct write_batch *batch, const struct wire *wire);

#endif
