/*
 * Routes each request, on the main thread, to the worker whose filesystem contains the request's inode.
 *
 * A command's requests stay in order across filesystems. The remote node acknowledges writes early, so a program
 * may proceed to unlock, rename or remove a file on one filesystem while its data still waits for another. Such a
 * request first passes through the queue of each filesystem on which its command has acknowledged writes.
 */
#include "route.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "dispatch.h"
#include "memory.h"
#include "server/coherence/eviction.h"
#include "server/coherence/program-changes.h"
#include "server/operations/file-read.h"
#include "server/operations/locks.h"
#include "server/operations/request.h"
#include "server/protocol/decoder.h"
#include "server/runtime/output.h"
#include "server/state/output-files.h"
#include "server/tree/descriptor-cache.h"
#include "server/tree/open-inode.h"

enum { FORGET_BATCH_MAX = 256 };

/* Forgotten inodes of one filesystem. Only the used part of `entries` is stored. */
struct forget_batch {
	size_t count;
	struct fuse_forget_one entries[FORGET_BATCH_MAX];
};

/* A request, from its arrival to its response. */
struct queued_request {
	/* The handler's context, which starts with the task. */
	struct request context;
	struct decoded_request decoded;
	/* The position among all requests from the remote node, starting at 1. */
	uint64_t sequence;
	/* The request's filesystem, and where it counts as a pending write. */
	struct filesystem *destination;
	struct pending_writes *counted_in;
	/* The message, to which `decoded` refers. */
	_Alignas(uint64_t) uint8_t message[];
};

static bool must_follow_writes(const struct decoded_request *in)
{
	/* An acknowledged write must not be overtaken by a later read of its own file. */
	return !is_query(in->header.opcode) && !(in->traits & (REQUEST_WRITE_BEHIND | REQUEST_WRITE_BACK));
}

static struct pending_writes *get_pending_writes(struct command *command, struct filesystem *fs)
{
	struct pending_writes **link = &command->pending_writes;
	while (*link != NULL && (*link)->fs != fs)
		link = &(*link)->next;
	if (*link == NULL) {
		*link = allocate(1, sizeof **link);
		(*link)->fs = fs;
	}
	return *link;
}

/* Records that an acknowledged write has left its queue. The caller must hold the server's lock. */
static void complete_pending_write(struct server *server, const struct queued_request *request)
{
	struct pending_writes *writes = request->counted_in;
	writes->count -= 1;
	writes->completed_sequence = MAX(writes->completed_sequence, request->sequence);
	if (server->has_barriers)
		wake_main_thread(server);
}

bool are_writes_complete(struct server *server, const struct command *command, uint64_t sequence)
{
	pthread_mutex_lock(&server->lock);
	const struct pending_writes *each = command->pending_writes;
	while (each != NULL && (each->count == 0 || each->completed_sequence >= sequence))
		each = each->next;
	pthread_mutex_unlock(&server->lock);
	return each == NULL;
}

static void finish_request(struct server *server, struct queued_request *request)
{
	if (request->counted_in != NULL) {
		pthread_mutex_lock(&server->lock);
		complete_pending_write(server, request);
		pthread_mutex_unlock(&server->lock);
	}
	release_command(request->context.command);
	server->backlog_bytes -= sizeof *request + request->decoded.header.len;
	free(request);
}

static void run_request(struct filesystem *fs, struct task *task)
{
	struct queued_request *request = (struct queued_request *)task;
	if (fs->request_count < request->sequence)
		fs->request_count = request->sequence;
	uint64_t earlier_bytes = count_bytes_sent_by_thread();
	bool is_finished = dispatch_request(fs, &request->context, &request->decoded);
	request->context.command->sent_bytes += count_bytes_sent_by_thread() - earlier_bytes;
	if (is_finished)
		finish_request(fs->server, request);
}

static void pass_on(struct filesystem *fs, struct task *task);

/*
 * Queues the request behind the first of the remaining writes, starting at `each`, or else for its destination. A
 * request that passes through a queue counts as a pending write, so that later requests cannot overtake it.
 */
static void queue_behind(struct queued_request *request, struct pending_writes *each)
{
	while (each != NULL && (each->count == 0 || each->fs == request->destination))
		each = each->next;
	request->counted_in = each;
	request->context.task.run = each != NULL ? pass_on : run_request;
	if (each != NULL)
		each->count += 1;
	append_task(each != NULL ? each->fs : request->destination, &request->context.task);
}

static void pass_on(struct filesystem *fs, struct task *task)
{
	struct queued_request *request = (struct queued_request *)task;
	pthread_mutex_lock(&fs->server->lock);
	complete_pending_write(fs->server, request);
	queue_behind(request, request->counted_in->next);
	pthread_mutex_unlock(&fs->server->lock);
}

/*
 * Queues a decoded request for the worker of `fs`, behind its command's earlier writes to any filesystem. The
 * worker frees it.
 */
static void post_request(struct filesystem *fs, struct queued_request *request)
{
	const struct fuse_in_header *header = &request->decoded.header;
	struct command *command = acquire_command(fs->server->commands, header->pid & ~DAEMON_BIT);
	request->context = (struct request){.task.run = run_request, .command = command, .header = header};
	fs->server->backlog_bytes += sizeof *request + header->len;
	command->received_bytes += header->len;
	request->destination = fs;
	add_filesystem_user(fs, header->pid & ~DAEMON_BIT);
	pthread_mutex_lock(&fs->server->lock);
	struct pending_writes *earlier =
		must_follow_writes(&request->decoded) ? command->pending_writes : NULL;
	while (earlier != NULL && (earlier->count == 0 || earlier->fs == fs))
		earlier = earlier->next;
	if (earlier != NULL) {
		queue_behind(request, earlier);
	} else if (request->decoded.traits & REQUEST_WRITE_BEHIND) {
		request->counted_in = get_pending_writes(command, fs);
		request->counted_in->count += 1;
	}
	pthread_mutex_unlock(&fs->server->lock);
	if (earlier == NULL)
		post_task(fs, &request->context.task);
}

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
	bool is_open = inode != NULL && !fs->server->is_suspended && open_inode(fs, inode) == 0;
	/* Otherwise the node either has no content and is about to ask for it, or has asked already. */
	if (is_open && inode->watch.id >= 0 && inode->remote.has_content)
		record_read(fs, inode, (uint32_t)opened->command);
	else if (is_open)
		record_program_use(fs, inode);
	struct command *command = acquire_command(fs->server->commands, (uint32_t)opened->command);
	if (is_open && inode->remote.has_content)
		check_output_read(fs, command, inode, false);
	release_command(command);
}

void route_prefetch_hit(struct server *server, const struct opened_file *opened)
{
	struct filesystem *fs = find_filesystem(server, opened->nodeid);
	if (fs == NULL)
		return;
	add_filesystem_user(fs, (uint32_t)opened->command);
	post_call(fs, run_prefetch_hit, opened, sizeof *opened);
}
