/* Times a process that is not a child, and records the run if it succeeds. */
#include "run-observer.h"

#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "command-history.h"
#include "descriptors.h"
#include "kernel-abi.h"

/* A longer command is placed like an unknown one (src/core/placement/short-commands.ts). */
enum { RUN_MS_MAX = 60 * 1000 };

/* Returns false if the command could notice the observer: as an adopted child, or by a pending SIGCHLD. */
static bool can_fork_unnoticed(void)
{
	int is_subreaper = 0;
	sigset_t blocked;
	prctl(PR_GET_CHILD_SUBREAPER, &is_subreaper);
	sigprocmask(SIG_BLOCK, NULL, &blocked);
	return getpid() != 1 && !is_subreaper && !sigismember(&blocked, SIGCHLD);
}

/* Returns true if the process exits with status 0 in time. POLLHUP means that its parent has reaped it. */
static bool wait_for_success(int process)
{
	struct pidfd_info info = {.mask = PIDFD_INFO_EXIT};
	return poll(&(struct pollfd){.fd = process}, 1, RUN_MS_MAX) == 1 &&
	       syscall(SYS_ioctl, process, PIDFD_GET_INFO, &info) == 0 && info.mask & PIDFD_INFO_EXIT &&
	       info.wait_status == 0;
}

static void observe(struct history *history, int process, int64_t start_ms)
{
	sigset_t none;
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	if (!wait_for_success(process))
		return;
	struct outcome outcome = {.measurement = MEASURED_LOCALLY, .run_ms = (uint32_t)(now_ms() - start_ms)};
	/* A concurrent run may have stored more, because only a parent learns the CPU time. */
	history_reload(history);
	if (history->entry.state == HISTORY_EMPTY)
		record_run(history, &outcome);
}

/* The observer holds none of the command's pipes or locks, nor its terminal or working directory. */
static void start_observer(struct history *history, int process)
{
	int64_t start_ms = now_ms();
	pid_t child = fork();
	if (child == 0) {
		close_descriptors_except(&process, 1);
		if (setsid() >= 0 && chdir("/") == 0 && fork() == 0)
			observe(history, process, start_ms);
		_exit(0);
	}
	if (child > 0)
		waitpid(child, NULL, 0);
}

void observe_first_run(struct history *history)
{
	if (history->path[0] != '/' || history->is_build || history->entry.state != HISTORY_EMPTY ||
	    !can_fork_unnoticed())
		return;
	int process = (int)syscall(NR_PIDFD_OPEN, getpid(), 0);
	if (process >= 0 && syscall(SYS_ioctl, process, PIDFD_GET_INFO, &(struct pidfd_info){0}) == 0)
		start_observer(history, process);
	close_descriptor(&process);
}
