/*
 * Keeps a command's requests in order across filesystems. The remote node acknowledges writes early, so a program
 * may proceed to unlock, rename or remove a file on one filesystem while its data still waits for another. Such a
 * request first passes through the queue of each filesystem on which its command has acknowledged writes.
 */
#include "request-order.h"

#include <stdlib.h>

#include "dispatch.h"
#include "memory.h"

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

static void finish_request(struct server *server, struct queued_request *request)
{
	if (request->counted_in != NULL) {
		pthread_mutex_lock(&server->lock);
		bool is_drained = --request->counted_in->count == 0;
		pthread_mutex_unlock(&server->lock);
		if (is_drained && server->has_barriers)
			wake_main_thread(server);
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
	if (dispatch_request(fs, &request->context, &request->decoded))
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
	request->counted_in->count -= 1;
	queue_behind(request, request->counted_in->next);
	pthread_mutex_unlock(&fs->server->lock);
}

void post_request(struct filesystem *fs, struct queued_request *request)
{
	const struct fuse_in_header *header = &request->decoded.header;
	struct command *command = acquire_command(fs->server->commands, header->pid & ~DAEMON_BIT);
	request->context = (struct request){.task.run = run_request, .command = command, .header = header};
	fs->server->backlog_bytes += sizeof *request + header->len;
	request->destination = fs;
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

bool has_pending_writes(struct server *server, const struct command *command)
{
	pthread_mutex_lock(&server->lock);
	const struct pending_writes *each = command->pending_writes;
	while (each != NULL && each->count == 0)
		each = each->next;
	pthread_mutex_unlock(&server->lock);
	return each != NULL;
}
