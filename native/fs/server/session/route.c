/* Routes each request to the worker whose filesystem contains the request's inode. Runs in the main thread. */
#include "route.h"

#include <stdlib.h>
#include <string.h>

#include "memory.h"
#include "request-order.h"
#include "server/coherence/eviction.h"
#include "server/coherence/program-changes.h"
#include "server/operations/file-read.h"
#include "server/operations/locks.h"
#include "server/tree/descriptor-cache.h"
#include "server/tree/open-inode.h"

enum { FORGET_BATCH_MAX = 256 };

/* Forgotten inodes of one filesystem. Only the used part of `entries` is stored. */
struct forget_batch {
	size_t count;
	struct fuse_forget_one entries[FORGET_BATCH_MAX];
};

static void run_forget(struct filesystem *fs, void *argument)
{
	const struct forget_batch *batch = argument;
	for (size_t i = 0; i < batch->count; i += 1) {
		struct inode *inode = inode_find(fs->inodes, batch->entries[i].nodeid);
		if (inode != NULL)
			forget_inode(fs, inode, batch->entries[i].nlookup);
	}
}

/* Posts one task for each run of inodes that are on the same filesystem. */
static void route_forgets(struct server *server, const struct fuse_forget_one *each, size_t count)
{
	struct forget_batch batch;
	for (const struct fuse_forget_one *end = each + count; each < end;) {
		struct filesystem *fs = find_filesystem(server, each->nodeid);
		batch.count = 0;
		while (each < end && batch.count < FORGET_BATCH_MAX &&
		       find_filesystem(server, each->nodeid) == fs)
			batch.entries[batch.count++] = *each++;
		if (fs != NULL)
			post_call(fs, run_forget, &batch,
			          offsetof(struct forget_batch, entries) + batch.count * sizeof *each);
	}
}

static void run_interrupt(struct filesystem *fs, void *argument)
{
	const struct fuse_interrupt_in *in = argument;
	interrupt_lock_request(fs, in->unique);
}

/* Routes the requests that address no single inode and take no response. Returns false for all others. */
static bool route_one_way_request(struct server *server, const struct decoded_request *in)
{
	switch (in->header.opcode) {
	case FUSE_FORGET:
		if (in->error == 0)
			route_forgets(server,
			              &(struct fuse_forget_one){in->header.nodeid, in->forget.nlookup}, 1);
		return true;
	case FUSE_BATCH_FORGET:
		if (in->error == 0)
			route_forgets(server, in->batch_forget.entries, in->batch_forget.count);
		return true;
	case FUSE_INTERRUPT:
		if (in->error == 0)
			post_call_to_all(server, run_interrupt, &in->interrupt, sizeof in->interrupt);
		return true;
	default:
		return false;
	}
}

bool route_request(struct server *server, uint64_t sequence, const void *bytes, size_t length)
{
	struct queued_request *request = reallocate(NULL, 1, sizeof *request + length);
	*request = (struct queued_request){.sequence = sequence};
	memcpy(request->message, bytes, length);
	bool is_valid = decode_request(request->message, length, &request->decoded);
	if (!is_valid || route_one_way_request(server, &request->decoded)) {
		free(request);
		return is_valid;
	}
	struct filesystem *fs = find_filesystem(server, request->decoded.header.nodeid);
	/* A worker responds even to a forged nodeid, because workers wait while the send queue is congested. */
	post_request(fs != NULL ? fs : find_filesystem(server, ROOT_NODEID), request);
	return true;
}

static void run_prefetch_hit(struct filesystem *fs, void *argument)
{
	const struct opened_file *opened = argument;
	struct inode *inode = inode_find(fs->inodes, opened->nodeid);
	/* With a descriptor, a running program keeps its content when its file is replaced. */
	fs->descriptors->needs_release = true;
	bool is_open = inode != NULL && !fs->server->is_suspended && open_inode(fs, inode) == 0;
	/* Otherwise the node either has no content and is about to ask for it, or has asked already. */
	if (is_open && inode->watch.id >= 0 && inode->remote.has_content)
		record_read(fs, inode, (uint32_t)opened->command);
	else if (is_open)
		record_program_use(fs, inode);
}

void route_prefetch_hit(struct server *server, const struct opened_file *opened)
{
	struct filesystem *fs = find_filesystem(server, opened->nodeid);
	if (fs != NULL)
		post_call(fs, run_prefetch_hit, opened, sizeof *opened);
}
