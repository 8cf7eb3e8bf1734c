/* Adds up the resource usage of a command's processes. */
#ifndef DSH_USAGE_H
#define DSH_USAGE_H

#include <stdint.h>
#include <sys/resource.h>

/* How often the usage of a running detached job is sampled. */
enum { USAGE_INTERVAL_MS = 3000 };

/* The resources that a command has used. Times are in microseconds, so that short processes add up. */
struct usage {
	/* User and system time. */
	uint64_t cpu_us;
	/* The largest `cpu_us` of any sample, which also covers processes that nobody waits for. */
	uint64_t sampled_cpu_us;
	/*
	 * The largest resident set of any single process. As with time(1), Linux
	 * includes the moment between fork and exec, so the forking process's private memory is a lower bound.
	 */
	uint64_t peak_memory_bytes;
	/* Nonzero while the thread of usage_sample is still running. */
	uint64_t is_sampling;
};

/* Adds what wait4(2) has reported for an exited process, which covers the children that it has reaped. */
void usage_add(struct usage *total, const struct rusage *process);
/*
 * Samples the running descendants of this process. /proc/PID/stat blocks while an execve(2) waits for a network
 * filesystem, so a thread reads it. If that thread takes long, a later call collects its result.
 */
void usage_sample(struct usage *total);
/* Returns the CPU time so far, which never decreases. */
uint64_t usage_cpu_ms(const struct usage *total);

#endif
