/* Inspects local processes in /proc. */
#include "local-process.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clock.h"
#include "descendants.h"
#include "descriptors.h"

enum {
	/* The error in comparing a start time with a file timestamp, which each advance in ticks of up to 10 ms. */
	CLOCK_SLACK_MS = 20,
	/* How many processes a busy machine can start before the file server has handled an event. */
	RECENT_PIDS_MAX = 100,
	/* The flag of a kernel thread in /proc/PID/stat, PF_KTHREAD. */
	KERNEL_THREAD_FLAG = 0x200000,
};

enum process_state { PROCESS_GONE, PROCESS_OWN, PROCESS_UNRELATED };

static bool is_kernel_thread(pid_t pid)
{
	uint64_t fields[STAT_FIELD_COUNT];
	read_process_stat(pid, fields);
	return (fields[STAT_FLAGS] & KERNEL_THREAD_FLAG) != 0;
}

static enum process_state read_state(pid_t pid)
{
	char path[32], text[STATUS_BYTES], state;
	int group;
	unsigned user;
	snprintf(path, sizeof path, "/proc/%d/status", pid);
	const char *fields = strstr(read_small_file(AT_FDCWD, path, text, sizeof text), "\nState:");
	const char *owner = strstr(text, "\nUid:");
	if (fields == NULL || owner == NULL ||
	    sscanf(fields, " State: %c%*[^\n] Tgid: %d", &state, &group) != 2 ||
	    sscanf(owner, " Uid: %u", &user) != 1 || state == 'Z')
		return PROCESS_GONE;
	/* A thread's ID has an entry too, and kernel threads belong to root. */
	return group == pid && user == getuid() && !is_kernel_thread(pid) ? PROCESS_OWN : PROCESS_UNRELATED;
}

bool has_run_since(pid_t pid, int64_t time_ms)
{
	uint64_t fields[STAT_FIELD_COUNT];
	if (read_state(pid) != PROCESS_OWN)
		return false;
	read_process_stat(pid, fields);
	/* In this order, a delay between the two clocks can only make the process seem older. */
	int64_t current_ms = wall_clock_ms();
	int64_t age_ms = boot_time_ms() - (int64_t)fields[STAT_START_TIME] * 1000 / sysconf(_SC_CLK_TCK);
	return time_ms + CLOCK_SLACK_MS >= current_ms - age_ms;
}

static bool is_recent_pid(pid_t pid)
{
	char text[128];
	/* The last field is the ID that was assigned last. */
	const char *field = strrchr(read_small_file(AT_FDCWD, "/proc/loadavg", text, sizeof text), ' ');
	int distance = (field != NULL ? atoi(field) : 0) - pid;
	return distance >= 0 && distance < RECENT_PIDS_MAX;
}

bool may_be_active(pid_t pid)
{
	enum process_state state = read_state(pid);
	return state == PROCESS_OWN || (state == PROCESS_GONE && is_recent_pid(pid));
}
