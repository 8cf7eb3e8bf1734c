/*
 * Keeps a command's requests in order across filesystems. The remote node acknowledges writes early, so a program
 * may proceed to unlock, rename or remove a file on one filesystem while its data still waits for another. Such a
 * request first passes through the queue of each filesystem on which its command has acknowledged writes.
 */
#include "memory.h"
#include "server/operations/request.h"

static bool is_write_back(const struct fuse_in_header *header)
{
	const struct fuse_write_in *in = (const void *)(header + 1);
	return header->opcode == FUSE_WRITE && header->len >= sizeof *header + sizeof *in &&
	       in->write_flags & FUSE_WRITE_CACHE;
}

static bool must_follow_writes(const struct fuse_in_header *header)
{
	/* An acknowledged write must not be overtaken by a later read of its own file. */
	return !is_query(header->opcode) && !is_write_behind(header) && !is_write_back(header);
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

static task_function pass_on;

/*
 * Queues the task behind the first of the remaining writes, starting at `each`, or else for its destination. A
 * task that passes through a queue counts as a pending write, so that later requests cannot overtake it.
 */
static void queue_behind(struct task *task, struct pending_writes *each)
{
	while (each != NULL && (each->count == 0 || each->fs == task->destination))
		each = each->next;
	task->counted_in = each;
	task->run = each != NULL ? pass_on : dispatch_request;
	if (each != NULL)
		each->count += 1;
	append_task(each != NULL ? each->fs : task->destination, task);
}

static void pass_on(struct filesystem *fs, struct task *task)
{
	pthread_mutex_lock(&fs->server->lock);
	task->counted_in->count -= 1;
	queue_behind(task, task->counted_in->next);
	pthread_mutex_unlock(&fs->server->lock);
}

void post_request(struct filesystem *fs, struct task *task)
{
	const struct fuse_in_header *header = (const void *)task->bytes;
	struct command *command = task->command = acquire_command(fs->server, header->pid & ~DAEMON_BIT);
	task->destination = fs;
	pthread_mutex_lock(&fs->server->lock);
	struct pending_writes *earlier = must_follow_writes(header) ? command->pending_writes : NULL;
	while (earlier != NULL && (earlier->count == 0 || earlier->fs == fs))
		earlier = earlier->next;
	if (earlier != NULL) {
		queue_behind(task, earlier);
	} else if (is_write_behind(header)) {
		task->counted_in = get_pending_writes(command, fs);
		task->counted_in->count += 1;
	}
	pthread_mutex_unlock(&fs->server->lock);
	if (earlier == NULL)
		post_task(fs, task);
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

void finish_request(struct server *server, struct task *task)
{
	if (task->counted_in != NULL) {
		pthread_mutex_lock(&server->lock);
		bool is_drained = --task->counted_in->count == 0;
		pthread_mutex_unlock(&server->lock);
		if (is_drained && server->has_barriers)
			wake_main_thread(server);
	}
	release_command(task->command);
	free_task(server, task);
}
