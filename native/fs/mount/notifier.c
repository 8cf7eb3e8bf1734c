/*
 * Implements the notifier threads. Each works through its queue in order: it writes invalidations to the kernel
 * and runs control commands (MESSAGE_CONTROL).
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "memory.h"
#include "mount.h"

static struct notification *dequeue(struct notifier *notifier)
{
	pthread_mutex_lock(&notifier->lock);
	while (notifier->first == NULL)
		pthread_cond_wait(&notifier->not_empty, &notifier->lock);
	struct notification *first = notifier->first;
	notifier->first = first->next;
	if (notifier->first == NULL)
		notifier->last = &notifier->first;
	pthread_mutex_unlock(&notifier->lock);
	return first;
}

void notifier_add(struct notifier *notifier, enum notification_kind kind, const void *bytes, size_t length)
{
	struct notification *added = allocate(1, sizeof *added + length + 1);
	added->kind = kind;
	added->length = length;
	memcpy(added->bytes, bytes, length);
	pthread_mutex_lock(&notifier->lock);
	*notifier->last = added;
	notifier->last = &added->next;
	notifier->pending_count += 1;
	pthread_cond_signal(&notifier->not_empty);
	pthread_mutex_unlock(&notifier->lock);
}

static struct control_result run_control_command(const uint8_t *bytes)
{
	struct control_result result = {0};
	memcpy(&result.id, bytes, sizeof result.id);
	const char *command = (const char *)bytes + sizeof result.id;
	if (result.id == 0)
		result.error = (uint32_t)namespace_pivot_root();
	else if (command[0] != '\0')
		result.error = (uint32_t)namespace_run_control_command(command);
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
	if (write(notifier->pipe_to_main, &notification, sizeof notification) > 0)
		wait_for_semaphore(&notification->delivered);
}

static void process_notification(struct notifier *notifier, struct notification *notification)
{
	if (notification->kind == NOTIFICATION_FOR_KERNEL) {
		kernel_send(&notifier->fs->clones, notification->bytes, notification->length);
	} else if (notification->kind == NOTIFICATION_CONTROL && notifier->control_successor != NULL) {
		notifier_add(notifier->control_successor, NOTIFICATION_CONTROL, notification->bytes,
		             notification->length);
	} else {
		if (notification->kind == NOTIFICATION_CONTROL)
			notification->result = run_control_command(notification->bytes);
		pass_to_main_thread(notifier, notification);
	}
}

static void *run_notifier(void *argument)
{
	struct notifier *notifier = argument;
	notifier->error = unshare_notifier_descriptors(notifier->fs, notifier->pipe_to_main) ? 0 : errno;
	sem_post(&notifier->started);
	for (;;) {
		struct notification *first = dequeue(notifier);
		process_notification(notifier, first);
		free(first);
		pthread_mutex_lock(&notifier->lock);
		notifier->pending_count -= 1;
		pthread_mutex_unlock(&notifier->lock);
	}
	return NULL;
}

bool notifier_start(struct notifier *notifier, const struct remote_fs *fs, int pipe_to_main)
{
	pthread_t thread;
	*notifier = (struct notifier){.fs = fs, .pipe_to_main = pipe_to_main, .last = &notifier->first};
	pthread_mutex_init(&notifier->lock, NULL);
	pthread_cond_init(&notifier->not_empty, NULL);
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
