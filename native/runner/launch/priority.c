/* Lowers CPU and I/O priority with nice levels, SCHED_IDLE, the idle I/O class and autogroups. */
#include "priority.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "descriptors.h"

enum {
	NICE_MAX = 19,
	/* IOPRIO_WHO_PROCESS and IOPRIO_CLASS_IDLE of ioprio_set(2). */
	WHO_PROCESS = 1,
	IO_PRIORITY_IDLE = 3 << 13,
	/*
	 * The shortest time slice that Linux 6.12 accepts; older kernels ignore the setting. A short slice
	 * matters because a process in another session may have to wait for the slice to run out.
	 */
	SLICE_NS = 100000,
};

/* The argument of sched_setattr(2), which few C libraries declare. */
struct scheduling_attributes {
	uint32_t size, policy;
	uint64_t flags;
	int32_t nice;
	uint32_t priority;
	uint64_t runtime_ns, deadline_ns, period_ns;
};

/*
 * Returns NICE_MAX if another user is at the console, and otherwise 0. A console that shows a login screen
 * counts as in use by another user. The command's priority is chosen only once, at its start, and someone may
 * log in at that console while the command runs.
 */
int default_min_nice(void)
{
	static const char prefix[] = "\nACTIVE_UID=";
	char text[1024] = "\n";
	read_small_file(AT_FDCWD, "/run/systemd/seats/seat0", text + 1, sizeof text - 1);
	const char *line = strstr(text, prefix);
	return line != NULL && strtoul(line + strlen(prefix), NULL, 10) != getuid() ? NICE_MAX : 0;
}

void lower_process_priority(int nice)
{
	/* The kernel derives the I/O priority from the nice level. */
	if (nice > 0 && nice > getpriority(PRIO_PROCESS, 0))
		setpriority(PRIO_PROCESS, 0, nice);
	if (nice < NICE_MAX)
		return;
	/* Set the slice first: SCHED_IDLE retains an existing slice, but does not accept a new one. */
	struct scheduling_attributes short_slice = {
		.size = sizeof short_slice, .nice = nice, .runtime_ns = SLICE_NS};
	syscall(SYS_sched_setattr, 0, &short_slice, 0);
	syscall(SYS_sched_setscheduler, 0, SCHED_IDLE, &(struct sched_param){0});
	syscall(SYS_ioprio_set, WHO_PROCESS, 0, IO_PRIORITY_IDLE);
}

bool lower_session_priority(int nice)
{
	char text[16];
	snprintf(text, sizeof text, "%d", nice);
	return nice <= 0 || write_setting("/proc/self/autogroup", text) || errno != EAGAIN;
}
