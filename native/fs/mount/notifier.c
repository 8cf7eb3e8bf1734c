#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "memory.h"
#include "mount.h"

static struct notification *take_first(struct notifier *notifier)
{
	pthread_mutex_lock(&notifier->lock);
	while (notifier->first == NULL)
		pthread_cond_wait(&notifier->is_new, &notifier->lock);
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
	notifier->open_count += 1;
	pthread_cond_signal(&notifier->is_new);
	pthread_mutex_unlock(&notifier->lock);
}

static struct result show(const uint8_t *bytes)
{
	struct result result = {0};
	memcpy(&result.number, bytes, sizeof result.number);
	const char *path = (const char *)bytes + sizeof result.number;
	if (result.number == 0)
		result.error = (uint32_t)view_enter();
	else if (path[0] != '\0')
		result.error = (uint32_t)view_show(path);
	return result;
}

static void await(sem_t *semaphore)
{
	while (sem_wait(semaphore) < 0)
		continue;
}

/* Only the main thread can answer requests. Later notifications wait, so that the order holds. */
static void pass_to_main_thread(const struct notifier *notifier, struct notification *notification)
{
	sem_init(&notification->is_passed_on, 0, 0);
	if (write(notifier->events, &notification, sizeof notification) > 0)
		await(&notification->is_passed_on);
}

static void carry_out(struct notifier *notifier, struct notification *notification)
{
	if (notification->kind == NOTIFICATION_FOR_KERNEL) {
		give_kernel(&notifier->node->clones, notification->bytes, notification->length);
	} else if (notification->kind == NOTIFICATION_SHOW && notifier->next != NULL) {
		notifier_add(notifier->next, NOTIFICATION_SHOW, notification->bytes, notification->length);
	} else {
		if (notification->kind == NOTIFICATION_SHOW)
			notification->result = show(notification->bytes);
		pass_to_main_thread(notifier, notification);
	}
}

static void *work(void *argument)
{
	struct notifier *notifier = argument;
	notifier->error = isolate_notifier(notifier->node, notifier->events) ? 0 : errno;
	sem_post(&notifier->is_started);
	for (;;) {
		struct notification *first = take_first(notifier);
		carry_out(notifier, first);
		free(first);
		pthread_mutex_lock(&notifier->lock);
		notifier->open_count -= 1;
		pthread_mutex_unlock(&notifier->lock);
	}
	return NULL;
}

bool notifier_start(struct notifier *notifier, const struct node *node, int events)
{
	pthread_t thread;
	*notifier = (struct notifier){.node = node, .events = events, .last = &notifier->first};
	pthread_mutex_init(&notifier->lock, NULL);
	pthread_cond_init(&notifier->is_new, NULL);
	sem_init(&notifier->is_started, 0, 0);
	errno = pthread_create(&thread, NULL, work, notifier);
	if (errno != 0)
		return false;
	await(&notifier->is_started);
	errno = notifier->error;
	return errno == 0;
}

bool notifier_is_idle(struct notifier *notifier)
{
	pthread_mutex_lock(&notifier->lock);
	bool is_idle = notifier->open_count == 0;
	pthread_mutex_unlock(&notifier->lock);
	return is_idle;
}
