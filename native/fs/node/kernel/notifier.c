/*
 * Implements the notifier threads. Each works through its queue in order: it writes invalidations to the kernel,
 * runs control commands (MESSAGE_CONTROL), attaches mounts or writes to the disk cache.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "clock.h"
#include "memory.h"
#include "node/session/mount.h"

static struct notification *dequeue(struct notifier *notifier)
{
	pthread_mutex_lock(&notifier->lock);
	while (notifier->first == NULL)
		pthread_cond_wait(&notifier->has_changed, &notifier->lock);
	struct notification *first = notifier->first;
	notifier->first = first->next;
	if (notifier->first == NULL)
		notifier->last = &notifier->first;
	pthread_mutex_unlock(&notifier->lock);
	return first;
}

void notifier_add(struct notifier *notifier, enum notification_kind kind, const void *bytes, size_t length)
{
	notifier_add_parts(notifier, kind, bytes, length, "", 0);
}

void notifier_add_parts(struct notifier *notifier, enum notification_kind kind, const void *header,
                        size_t header_length, const void *rest, size_t rest_length)
{
	struct notification *added = reallocate(NULL, 1, sizeof *added + header_length + rest_length + 1);
	*added = (struct notification){.kind = kind, .length = header_length + rest_length};
	memcpy(added->bytes, header, header_length);
	memcpy(added->bytes + header_length, rest, rest_length);
	added->bytes[added->length] = '\0';
	pthread_mutex_lock(&notifier->lock);
	*notifier->last = added;
	notifier->last = &added->next;
	notifier->pending_count += 1;
	pthread_cond_broadcast(&notifier->has_changed);
	pthread_mutex_unlock(&notifier->lock);
}

static struct control_result run_control_command(const struct remote_fs *fs, const uint8_t *bytes)
{
	struct control_result result = {0};
	memcpy(&result.id, bytes, sizeof result.id);
	const char *command = (const char *)bytes + sizeof result.id;
	if (result.id == 0)
		result.error = (uint32_t)namespace_pivot_root();
	else
		result.error = (uint32_t)namespace_run_control_command(fs, command);
	return result;
}

static void wait_for_semaphore(sem_t *semaphore)
{
	while (sem_wait(semaphore) < 0)
		continue;
}

/*
 * Passes an item to the main thread, because only the main thread can respond to requests, and waits until the
 * item has been delivered. Blocking the queue meanwhile preserves the order.
 */
static void pass_to_main_thread(const struct notifier *notifier, struct notification *notification)
{
	sem_init(&notification->delivered, 0, 0);
	if (write(notifier->fs->notifier_pipe[1], &notification, sizeof notification) > 0)
		wait_for_semaphore(&notification->delivered);
}

void complete_notifier_item(struct remote_fs *fs)
{
	struct notification *item;
	/* stop_changed_program may have taken the item since the pipe was polled. */
	if (read(fs->notifier_pipe[0], &item, sizeof item) != sizeof item)
		return;
	if (item->kind == NOTIFICATION_RESPONSE || item->kind == NOTIFICATION_SUBMOUNT)
		kernel_send(fs, item->bytes, ((const struct fuse_out_header *)(void *)item->bytes)->len);
	else if (item->kind == NOTIFICATION_BARRIER)
		barrier_reach(fs, item->bytes);
	else if (item->kind == NOTIFICATION_TWIN_EVICTION)
		twins_finish_eviction(&fs->twins, (const void *)item->bytes);
	else if (item->kind == NOTIFICATION_PROGRAM_SEARCH)
		finish_program_search(fs, (void *)item->bytes);
	else
		wire_send(&fs->wire, MESSAGE_CONTROL_RESULT, &item->result, sizeof item->result, NULL, 0);
	sem_post(&item->delivered);
}

static void process_notification(struct notifier *notifier, struct notification *notification)
{
	if (notification->kind == NOTIFICATION_FOR_KERNEL) {
		if (write(notifier->descriptor, notification->bytes, notification->length) < 0) {
			/* The kernel has already evicted the inode. */
		}
		return;
	}
	if (notification->kind == NOTIFICATION_BLOCK) {
		disk_cache_write(&notifier->fs->disk_cache, notification->bytes, notification->length);
		return;
	}
	if (notification->kind == NOTIFICATION_SUBMOUNT_IN_PLACE) {
		stage_in_place((const void *)notification->bytes);
		return;
	}
	if (notification->kind == NOTIFICATION_CONTROL)
		notification->result = run_control_command(notifier->fs, notification->bytes);
	else if (notification->kind == NOTIFICATION_SUBMOUNT)
		attach_submount(notifier->fs, notifier->descriptor, (void *)notification->bytes);
	else if (notification->kind == NOTIFICATION_PROGRAM_SEARCH)
		search_for_program(notifier->descriptor, (void *)notification->bytes);
	pass_to_main_thread(notifier, notification);
}

static void *run_notifier(void *argument)
{
	struct notifier *notifier = argument;
	notifier->error = unshare_notifier_descriptors(notifier->fs, notifier->descriptor) ? 0 : errno;
	notifier->thread_id = (uint32_t)syscall(SYS_gettid);
	sem_post(&notifier->started);
	for (;;) {
		struct notification *first = dequeue(notifier);
		process_notification(notifier, first);
		free(first);
		pthread_mutex_lock(&notifier->lock);
		notifier->pending_count -= 1;
		pthread_cond_broadcast(&notifier->has_changed);
		pthread_mutex_unlock(&notifier->lock);
	}
	return NULL;
}

bool notifier_start(struct notifier *notifier, struct remote_fs *fs, int descriptor)
{
	pthread_t thread;
	*notifier = (struct notifier){.fs = fs, .descriptor = descriptor, .last = &notifier->first};
	pthread_mutex_init(&notifier->lock, NULL);
	pthread_cond_init(&notifier->has_changed, NULL);
	sem_init(&notifier->started, 0, 0);
	errno = pthread_create(&thread, NULL, run_notifier, notifier);
	if (errno != 0)
		return false;
	wait_for_semaphore(&notifier->started);
	errno = notifier->error;
	return errno == 0;
}

bool notifier_is_idle(struct notifier *notifier)
{
	pthread_mutex_lock(&notifier->lock);
	bool is_idle = notifier->pending_count == 0;
	pthread_mutex_unlock(&notifier->lock);
	return is_idle;
}

bool notifier_wait_until_idle(struct notifier *notifier, int timeout_ms)
{
	int64_t due_ms = wall_clock_ms() + timeout_ms;
	const struct timespec due = {due_ms / 1000, due_ms % 1000 * 1000 * 1000};
	pthread_mutex_lock(&notifier->lock);
	while (notifier->pending_count > 0 &&
	       pthread_cond_timedwait(&notifier->has_changed, &notifier->lock, &due) == 0)
		continue;
	pthread_mutex_unlock(&notifier->lock);
	return notifier_is_idle(notifier);
}
