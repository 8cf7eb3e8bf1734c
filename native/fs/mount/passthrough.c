/* Requests of the node's kernel: most of them are passed on to the caller's machine. */
#include <errno.h>
#include <unistd.h>

#include "mount.h"

/* Files may share a place, and then a file seems to be written when another one is. */
static uint64_t *last_write(struct node *node, uint64_t nodeid)
{
	return &node->last_writes[nodeid % (sizeof node->last_writes / sizeof node->last_writes[0])];
}

void keep_attributes(struct node *node, const struct known_attributes *known)
{
	if (known->request_count >= *last_write(node, known->nodeid))
		prefetched_keep_attributes(&node->prefetched, known);
}

void keep_content(struct node *node, const struct known_content *known, const void *content, size_t length)
{
	if (known->request_count >= *last_write(node, known->nodeid))
		prefetched_keep_content(&node->prefetched, known->nodeid, content, length);
}

static void note_change(struct node *node, const struct fuse_in_header *head)
{
	const struct fuse_write_in *in = (const void *)(head + 1);
	if (head->opcode != FUSE_WRITE || (in->fh & MADE_HANDLE) == 0)
		map_put(&node->changed, head->nodeid, node);
	if (head->opcode == FUSE_WRITE) {
		handles_note_change(&node->handles, in->fh, false);
		*last_write(node, head->nodeid) = node->request_count;
		prefetched_note_write(&node->prefetched, head->nodeid, in);
	}
}

static void forget(struct node *node, uint64_t nodeid, bool is_of_system)
{
	if (!is_of_system) {
		map_put(&node->changed, nodeid, NULL);
		map_put(&node->replaced, nodeid, NULL);
	}
	prefetched_drop(&node->prefetched, nodeid);
	paths_drop(&node->store.paths, nodeid);
}

static void forget_files(struct node *node, const struct fuse_in_header *head)
{
	const struct fuse_batch_forget_in *in = (const void *)(head + 1);
	const struct fuse_forget_one *each = (const void *)(in + 1);
	if (head->opcode == FUSE_FORGET)
		forget(node, head->nodeid, is_of_system(head));
	else
		for (uint32_t i = 0; i < in->count; i += 1)
			forget(node, each[i].nodeid, is_of_system(head));
}

/*
 * The answer need not wait for the caller's machine: a failure is reported when the file is closed.
 * But what the kernel writes back from its memory may come after that, and so waits.
 */
static void answer_write(struct node *node, const struct fuse_in_header *head)
{
	const struct fuse_write_in *in = (const void *)(head + 1);
	if (in->write_flags & FUSE_WRITE_CACHE)
		return;
	struct fuse_write_out out = {.size = in->size};
	answer_kernel(node, head, 0, &out, sizeof out);
}

/*
 * An unconfirmed write may have failed, and the program must hear of it. Other closes need not wait: every subshell
 * closes the files that its shell has open.
 */
static void note_flush(struct node *node, const struct fuse_in_header *head)
{
	const struct fuse_flush_in *in = (const void *)(head + 1);
	if (!handles_begin_flush(&node->handles, in->fh, head->unique))
		answer_kernel(node, head, 0, "", 0);
}

static void note_request(struct node *node, const struct fuse_in_header *head)
{
	switch (head->opcode) {
	case FUSE_WRITE:
		note_change(node, head);
		answer_write(node, head);
		break;
	case FUSE_FLUSH:
		note_flush(node, head);
		break;
	case FUSE_CREATE:
	case FUSE_MKNOD:
	case FUSE_MKDIR:
	case FUSE_SYMLINK:
	case FUSE_LINK:
		prefetched_forget_removed(&node->prefetched, head->nodeid);
		break;
	case FUSE_RENAME:
	case FUSE_RENAME2:
		prefetched_forget_removed(&node->prefetched, 0);
		break;
	case FUSE_SETATTR:
	case FUSE_FALLOCATE:
		prefetched_drop(&node->prefetched, head->nodeid);
		break;
	case FUSE_GETLK:
	case FUSE_SETLK:
	case FUSE_SETLKW:
		note_change(node, head);
		handles_note_change(&node->handles, ((const struct fuse_lk_in *)(head + 1))->fh, true);
		break;
	case FUSE_FORGET:
	case FUSE_BATCH_FORGET:
		forget_files(node, head);
		break;
	default:
		break;
	}
}

static void pass_on(struct node *node, const struct fuse_in_header *head)
{
	uint8_t hash[HASH_BYTES];
	node->request_count += 1;
	size_t hash_length = store_guess(&node->store, head, hash);
	note_request(node, head);
	wire_send(&node->wire, MESSAGE_REQUEST, head, head->len, hash, hash_length);
}

bool pass_requests(struct node *node, int kernel)
{
	_Alignas(uint64_t) static uint8_t bytes[MESSAGE_BYTES_LIMIT];
	/* Most programs ask soon again. But the other end is waiting, too. */
	for (int count = 0; count < 16; count += 1) {
		if (read(kernel, bytes, sizeof bytes) < 0)
			return errno == EAGAIN || errno == EINTR || errno == ENOENT;
		struct fuse_in_header *head = (void *)bytes;
		if (kernel == node->devices.system)
			head->unique |= OF_SYSTEM;
		if (!answer_here(node, head))
			pass_on(node, head);
	}
	return true;
}
