/* Implements task queues, and the pipe through which they pass their tasks back to the main thread. */
#include "task-queue.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "memory.h"
#include "watchdog.h"

/* The pipe that carries the address of each queue whose first task awaits completion. */
static int completions[2];

int open_task_completions(void)
{
	if (pipe2(completions, O_CLOEXEC) < 0)
		return -1;
	set_nonblocking(completions[0]);
	return completions[0];
}

static void wait_for_semaphore(sem_t *semaphore)
{
	while (sem_wait(semaphore) < 0)
		continue;
}

static void run_next_task(struct task_queue *queue)
{
	pthread_mutex_lock(&queue->lock);
	while (queue->first == NULL)
		pthread_cond_wait(&queue->has_changed, &queue->lock);
	struct task *task = queue->first;
	pthread_mutex_unlock(&queue->lock);

	if (task->run != NULL)
		task->run(task->context, task->data);
	if (task->complete != NULL && write(completions[1], &queue, sizeof queue) > 0)
		wait_for_semaphore(&queue->completed);

	pthread_mutex_lock(&queue->lock);
	queue->first = task->next;
	pthread_cond_broadcast(&queue->has_changed);
	pthread_mutex_unlock(&queue->lock);
	free(task->data);
	free(task);
}

static void *run_queue(void *argument)
{
	struct task_queue *queue = argument;
	queue->error = watchdog_add_thread(queue->descriptor, completions[1]) ? 0 : errno;
	queue->thread_id = (uint32_t)syscall(SYS_gettid);
	sem_post(&queue->started);
	for (;;)
		run_next_task(queue);
	return NULL;
}

bool task_queue_start(struct task_queue *queue, int descriptor)
{
	pthread_t thread;
	*queue = (struct task_queue){.descriptor = descriptor};
	pthread_mutex_init(&queue->lock, NULL);
	pthread_cond_init(&queue->has_changed, NULL);
	sem_init(&queue->started, 0, 0);
	sem_init(&queue->completed, 0, 0);
	errno = pthread_create(&thread, NULL, run_queue, queue);
	if (errno != 0)
		return false;
	wait_for_semaphore(&queue->started);
	errno = queue->error;
	return errno == 0;
}

void task_queue_add(struct task_queue *queue, struct task task)
{
	struct task *added = copy_bytes(&task, sizeof task);
	pthread_mutex_lock(&queue->lock);
	*(queue->first == NULL ? &queue->first : &queue->last->next) = added;
	queue->last = added;
	pthread_cond_broadcast(&queue->has_changed);
	pthread_mutex_unlock(&queue->lock);
}

bool complete_task(int timeout_ms)
{
	struct task_queue *queue;
	if (timeout_ms > 0)
		poll(&(struct pollfd){.fd = completions[0], .events = POLLIN}, 1, timeout_ms);
	if (read(completions[0], &queue, sizeof queue) != sizeof queue)
		return false;
	queue->first->complete(queue->first->context, queue->first->data);
	sem_post(&queue->completed);
	return true;
}

bool task_queue_is_idle(struct task_queue *queue)
{
	pthread_mutex_lock(&queue->lock);
	bool is_idle = queue->first == NULL;
	pthread_mutex_unlock(&queue->lock);
	return is_idle;
}

bool task_queue_wait_until_idle(struct task_queue *queue, int timeout_ms)
{
	int64_t due_ms = wall_clock_ms() + timeout_ms;
	const struct timespec due = {due_ms / 1000, due_ms % 1000 * 1000 * 1000};
	pthread_mutex_lock(&queue->lock);
	while (queue->first != NULL && pthread_cond_timedwait(&queue->has_changed, &queue->lock, &due) == 0)
		continue;
	pthread_mutex_unlock(&queue->lock);
	return task_queue_is_idle(queue);
}
