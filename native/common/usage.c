/* Accumulates the results of wait4(2), and samples running processes in /proc. */
#include "usage.h"

#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#include "descendants.h"

static uint64_t to_microseconds(struct timeval time)
{
	return (uint64_t)time.tv_sec * 1000000 + (uint64_t)time.tv_usec;
}

void usage_add(struct usage *total, const struct rusage *process)
{
	total->cpu_us += to_microseconds(process->ru_utime) + to_microseconds(process->ru_stime);
	total->system_us += to_microseconds(process->ru_stime);
	total->peak_memory_bytes = MAX(total->peak_memory_bytes, (uint64_t)process->ru_maxrss * 1024);
}

void usage_sample(struct usage *total)
{
	struct descendants list;
	uint64_t fields[STAT_FIELD_COUNT], ticks = 0, pages = 0;
	/* Parents come first, so a child that is reaped meanwhile is not counted twice. */
	list_descendants(&list, getpid(), false);
	for (size_t i = 0; i < list.count; i += 1) {
		read_process_stat(list.pids[i], fields);
		for (int number = STAT_UTIME; number <= STAT_CSTIME; number += 1)
			ticks += fields[number];
		pages += fields[STAT_RSS];
	}
	free(list.pids);
	total->peak_memory_bytes = MAX(total->peak_memory_bytes, pages * (uint64_t)sysconf(_SC_PAGESIZE));
	uint64_t running_us = ticks * 1000000 / (uint64_t)sysconf(_SC_CLK_TCK);
	total->sampled_cpu_us = MAX(total->sampled_cpu_us, total->cpu_us + running_us);
}

uint64_t usage_cpu_ms(const struct usage *total)
{
	return MAX(total->cpu_us, total->sampled_cpu_us) / 1000;
}
