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

enum {
	NICE_MAX = 19,
	/* ioprio_set(2) */
	OF_PROCESS = 1,
	DISK_IDLE = 3 << 13,
	/* The least that Linux 6.12 takes; older ones ignore it. A program of another session may have to wait so long. */
	SLICE_NS = 100000,
};

/* The argument of sched_setattr(2), which few C libraries declare. */
struct scheduling {
	uint32_t size, policy;
	uint64_t flags;
	int32_t nice;
	uint32_t priority;
	uint64_t runtime_ns, deadline_ns, period_ns;
};

/* A login screen counts, too: a priority cannot be changed when the owner comes in the morning. */
int usual_guest_nice(void)
{
	static const char key[] = "\nACTIVE_UID=";
	char text[1024] = "\n";
	int seat = open("/run/systemd/seats/seat0", O_RDONLY | O_CLOEXEC);
	if (seat < 0)
		return 0;
	const char *line = read(seat, text + 1, sizeof text - 2) > 0 ? strstr(text, key) : NULL;
	close(seat);
	return line != NULL && strtoul(line + strlen(key), NULL, 10) != getuid() ? NICE_MAX : 0;
}

void lower_process(int nice)
{
	/* The kernel derives the priority for disks from it. */
	if (nice > 0 && nice > getpriority(PRIO_PROCESS, 0))
		setpriority(PRIO_PROCESS, 0, nice);
	if (nice < NICE_MAX)
		return;
	/* SCHED_IDLE keeps a slice, but does not take one. */
	struct scheduling brief = {.size = sizeof brief, .nice = nice, .runtime_ns = SLICE_NS};
	syscall(SYS_sched_setattr, 0, &brief, 0);
	syscall(SYS_sched_setscheduler, 0, SCHED_IDLE, &(struct sched_param){0});
	syscall(SYS_ioprio_set, OF_PROCESS, 0, DISK_IDLE);
}

bool lower_session(int nice)
{
	char text[16];
	int group = nice > 0 ? open("/proc/self/autogroup", O_WRONLY | O_CLOEXEC) : -1;
	if (group < 0)
		return true;
	bool is_early = write(group, text, (size_t)sprintf(text, "%d", nice)) < 0 && errno == EAGAIN;
	close(group);
	return !is_early;
}
