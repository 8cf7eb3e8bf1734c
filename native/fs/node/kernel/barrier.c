/*
 * Delays a message until the kernel has processed earlier invalidations. Each connection has its own queues,
 * so a barrier is added to every queue that is not empty, and the last one to reach it releases the message.
 */
#include <stdlib.h>
#include <string.h>

#include "command-registry.h"
#include "memory.h"
#include "node/session/mount.h"

struct barrier {
	enum message_type type;
	/* The number of notifiers that have not reached the barrier yet. */
	size_t pending_count;
	size_t length;
	_Alignas(uint64_t) uint8_t body[];
};

static void wait_for_notifier(struct barrier *barrier, struct notifier *notifier)
{
	if (notifier_is_idle(notifier))
		return;
	barrier->pending_count += 1;
	notifier_add(notifier, NOTIFICATION_BARRIER, &barrier, sizeof barrier);
}

static void release_if_reached(struct remote_fs *fs, struct barrier *barrier)
{
	struct control_result result = {0};
	if (barrier->pending_count > 0)
		return;
	if (barrier->type != MESSAGE_CONTROL) {
		kernel_send(fs, barrier->body, barrier->length);
	} else if (barrier->length > sizeof result.id + 1) {
		notifier_add(&fs->controller, NOTIFICATION_CONTROL, barrier->body, barrier->length);
	} else {
		/* The empty command must not wait for a mount, which may hang on an unresponsive filesystem. */
		memcpy(&result.id, barrier->body, sizeof result.id);
		if (result.id & CONTROL_SYNC_POINT_BIT)
			publish_sync_point(fs->command_registry, result.id & ~CONTROL_SYNC_POINT_BIT);
		wire_send(&fs->wire, MESSAGE_CONTROL_RESULT, &result, sizeof result, NULL, 0);
	}
	free(barrier);
}

void barrier_add(struct remote_fs *fs, enum message_type type, const void *body, size_t length)
{
	if (length < sizeof(uint32_t))
		return;
	struct barrier *barrier = allocate(1, sizeof *barrier + length);
	barrier->type = type;
	barrier->length = length;
	memcpy(barrier->body, body, length);
	/* Later invalidations on other connections can overtake the response. */
	const struct fuse_out_header *response = body;
	if (type != MESSAGE_CONTROL && length >= sizeof *response && length == response->len)
		recent_record_response(&fs->recent, response, response + 1);
	for (size_t i = 0; i < fs->connections.count; i += 1) {
		wait_for_notifier(barrier, &fs->connections.all[i]->content_notifier);
		if (type != MESSAGE_ORDERED_RESPONSE)
			wait_for_notifier(barrier, &fs->connections.all[i]->dentry_notifier);
	}
	release_if_reached(fs, barrier);
}

bool is_invalidating_content(const struct remote_fs *fs)
{
	for (size_t i = 0; i < fs->connections.count; i += 1)
		if (!notifier_is_idle(&fs->connections.all[i]->content_notifier))
			return true;
	return false;
}

void barrier_reach(struct remote_fs *fs, const void *item)
{
	struct barrier *barrier;
	memcpy(&barrier, item, sizeof barrier);
	barrier->pending_count -= 1;
	release_if_reached(fs, barrier);
}
