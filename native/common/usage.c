/* Converts and accumulates the results of wait4(2). */
#include "usage.h"

#include <sys/param.h>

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
