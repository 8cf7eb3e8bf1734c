/* Adds up the resource usage of a command's processes. */
#ifndef DSH_USAGE_H
#define DSH_USAGE_H

#include <stdint.h>
#include <sys/resource.h>

/* The resources that a command has used. Times are in microseconds, so that short processes add up. */
struct usage {
	/* User and system time. */
	uint64_t cpu_us;
	uint64_t system_us;
	/*
	 * The largest resident set of any single process. As with time(1), Linux includes the moment between fork
	 * and exec, so the forking process's private memory is a lower bound.
	 */
	uint64_t peak_memory_bytes;
};

/* Adds what wait4(2) has reported for an exited process, which covers the children that it has reaped. */
void usage_add(struct usage *total, const struct rusage *process);

#endif
