/*
 * Delays the response that grants a lock until all earlier local changes have been turned into invalidations.
 * The new holder must see what the previous one wrote, which may be on another filesystem than the lock.
 */
#include <string.h>

#include "request.h"

/* Returns the first filesystem from `number` on that has not handled the first `count` events, or NULL. */
static struct filesystem *find_lagging(struct server *server, uint64_t number, uint64_t count)
{
	struct filesystem *found = NULL;
	pthread_mutex_lock(&server->lock);
	for (; found == NULL && number < server->filesystem_count; number += 1) {
		uint64_t oldest = server->filesystems[number]->mailbox.oldest_event;
		if (oldest != 0 && oldest <= count)
			found = server->filesystems[number];
	}
	pthread_mutex_unlock(&server->lock);
	return found;
}

/* A worker handles events before tasks, so it suffices to pass through its queue. */
static void pass_on(struct server *server, struct task *task, uint64_t number)
{
	struct filesystem *next = find_lagging(server, number, task->sequence);
	if (next != NULL) {
		post_task(next, task);
		return;
	}
	send_message(server, MESSAGE_LOCK_RESPONSE, task->bytes, task->length, NULL, 0);
	free_task(server, task);
}

static void run_pass_on(struct filesystem *fs, struct task *task)
{
	pass_on(fs->server, task, fs->number + 1);
}

void send_lock_response(struct server *server, const struct fuse_out_header *header, const void *body)
{
	struct {
		struct fuse_out_header header;
		struct fuse_ioctl_out body;
	} response = {.header = *header};
	if (header->len == sizeof response)
		memcpy(&response.body, body, sizeof response.body);
	struct task *task = create_task(server, run_pass_on, &response, header->len);
	distribute_events(server);
	pthread_mutex_lock(&server->lock);
	task->sequence = server->watches.event_count;
	pthread_mutex_unlock(&server->lock);
	pass_on(server, task, 0);
}
