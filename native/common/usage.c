/* Accumulates the results of wait4(2), and samples running processes in /proc. */
#include "usage.h"

#include <pthread.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "clock.h"
#include "descendants.h"

enum { SAMPLE_WAIT_MS = 50 };

static uint64_t to_microseconds(struct timeval time)
{
	return (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_usec;
}

void usage_add(struct usage *total, const struct rusage *process)
{
	total->cpu_us += to_microseconds(process->ru_utime) + to_microseconds(process->ru_stime);
	total->peak_memory_bytes = MAX(total->peak_memory_bytes, (uint64_t)process->ru_maxrss * 1024);
}

/* Adds the usage of the running descendants to a sample. Runs in the sampling thread. */
static void *add_running_processes(void *argument)
{
	struct usage *sample = argument;
	struct descendants list;
	uint64_t fields[STAT_FIELD_COUNT];
	/* Parents come first, so a child that is reaped meanwhile is not counted twice. */
	list_descendants(&list, getpid(), &(struct descendant_filter){0});
	for (size_t i = 0; i < list.count; i += 1) {
		read_process_stat(list.pids[i], fields);
		for (int number = STAT_UTIME; number <= STAT_CSTIME; number += 1)
			sample->cpu_us += fields[number] * 1000000 / (uint64_t)sysconf(_SC_CLK_TCK);
		uint64_t resident_bytes = fields[STAT_RSS] * (uint64_t)sysconf(_SC_PAGESIZE);
		sample->peak_memory_bytes = MAX(sample->peak_memory_bytes, resident_bytes);
	}
	free(list.pids);
	return NULL;
}

void usage_sample(struct usage *total)
{
	static pthread_t thread;
	static struct usage sample;
	if (!total->is_sampling) {
		sample = *total;
		if (pthread_create(&thread, NULL, add_running_processes, &sample) != 0)
			return;
	}
	int64_t due_ms = wall_clock_ms() + SAMPLE_WAIT_MS;
	struct timespec due = {due_ms / 1000, due_ms % 1000 * 1000000};
	total->is_sampling = pthread_timedjoin_np(thread, NULL, &due) != 0;
	if (total->is_sampling)
		return;
	total->peak_memory_bytes = MAX(total->peak_memory_bytes, sample.peak_memory_bytes);
	total->sampled_cpu_us = MAX(total->sampled_cpu_us, sample.cpu_us);
}

uint64_t usage_cpu_ms(const struct usage *total)
{
	return MAX(total->cpu_us, total->sampled_cpu_us) / 1000;
}
