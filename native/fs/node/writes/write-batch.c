/* Tracks the messages that may wait in the send queue, and merges consecutive writes in place. */
#include "write-batch.h"

#include "clock.h"

enum { BATCH_MS = 100 };

/* A WRITE in the send queue. Its data follows. */
struct queued_write {
	struct message message;
	struct fuse_in_header header;
	struct fuse_write_in in;
};

void add_to_batch(struct write_batch *batch, const struct wire *wire, size_t offset)
{
	if (offset != batch->end)
		return;
	if (offset == 0)
		batch->deadline_ms = now_ms() + BATCH_MS;
	batch->last_offset = offset;
	batch->end = buffer_length(&wire->queued);
}

static bool is_open(const struct write_batch *batch, const struct wire *wire)
{
	return batch->end > 0 && batch->end < BATCH_BYTES_MAX && batch->end == buffer_length(&wire->queued) &&
	       wire->deferred.bytes == 0;
}

static struct queued_write *get_last(const struct write_batch *batch, const struct wire *wire)
{
	return (void *)(buffer_front(&wire->queued) + batch->last_offset);
}

bool can_merge_write(const struct write_batch *batch, const struct wire *wire,
                     const struct fuse_in_header *header, uint32_t command)
{
	if (!is_open(batch, wire))
		return false;
	const struct queued_write *last = get_last(batch, wire);
	const struct fuse_write_in *in = (const void *)(header + 1);
	return last->message.type == MESSAGE_REQUEST && last->header.pid == command &&
	       last->in.fh == in->fh && last->in.offset + last->in.size == in->offset &&
	       last->in.flags == in->flags && last->in.write_flags == (in->write_flags | WRITE_BEHIND_FLAG) &&
	       in->size <= BATCH_BYTES_MAX;
}

void merge_write(struct write_batch *batch, struct wire *wire, const struct fuse_in_header *header)
{
	const struct fuse_write_in *in = (const void *)(header + 1);
	struct queued_write *last = get_last(batch, wire);
	last->header.len += in->size;
	last->in.size += in->size;
	wire_extend(wire, &last->message, in + 1, in->size);
	batch->end = buffer_length(&wire->queued);
}

int update_batch(struct write_batch *batch, const struct wire *wire)
{
	if (is_open(batch, wire) && now_ms() < batch->deadline_ms)
		return ms_until(batch->deadline_ms);
	batch->end = 0;
	return -1;
}
