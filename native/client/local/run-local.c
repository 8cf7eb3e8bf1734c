#include "remote/relay.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "descendants.h"
#include "options/hints.h"
#include "installation.h"
#include "program.h"

/* 35 years. */
#define TIMEOUT_MS_MAX (UINT64_C(1) << 40)

enum {
	/* The time between SIGTERM at the time limit and SIGKILL, the same as on a node. */
	TIMEOUT_GRACE_MS = 2000,
	/* Give up after some tries: processes of another user cannot be killed. */
	KILLS_MAX = 8,
	DEATH_MS = 250,
	/* Out of the way of scripts, which use descriptors of up to two digits. */
	LEASE_DESCRIPTOR = 100,
};

static void become_command(const struct relay *relay, struct outcome *outcome)
{
	struct failure failure;
	const struct options *options = relay->options;
	for (int descriptor = 0; descriptor <= STDERR_FILENO; descriptor += 1)
		if (standard_has(relay->standard->closed, descriptor))
			close(descriptor);
	/* Close it first, so that open(2) returns the same number. */
	if (options->has_no_input)
		close(STDIN_FILENO);
	if (options->has_no_input && open("/dev/null", O_RDONLY) < 0) {
		outcome_not_started(outcome, "/dev/null: %s", strerror(errno));
		return;
	}
	limit_memory(options->memory_limit);
	signals_release(relay->signals);
	become_program(options->command, &failure);
	outcome_failed(outcome, &failure);
}

/* Keeps the lease open in the command, so without O_CLOEXEC. */
static void keep_lease(int lease)
{
	struct rlimit files;
	int lowest = LEASE_DESCRIPTOR;
	if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur <= LEASE_DESCRIPTOR)
		lowest = STDERR_FILENO + 1;
	if (fcntl(lease, F_DUPFD, lowest) < 0)
		fcntl(lease, F_SETFD, 0);
}

/* A command that dsh watches, and what it has started: all processes below `root`. */
struct work {
	pid_t command;
	pid_t root;
	/* Where signals go. A detached command leads a process group, as on a node. */
	pid_t target;
	/* The command's end and the signals that it should get. */
	sigset_t awaited;
	bool has_ended;
	int status;
	uint32_t cpu_ms;
};

/* Passes a signal on to the command. Signals from the terminal's keys have reached it already. */
static void pass_signal(const struct work *work, const siginfo_t *info)
{
	int number = info->si_signo;
	bool has_key = number == SIGINT || number == SIGQUIT || number == SIGTSTP || number == SIGWINCH;
	if (number != SIGCHLD && !(has_key && info->si_code == SI_KERNEL))
		kill(work->target, number);
	/*
	 * Send SIGCONT only after we have stopped. Otherwise it could cancel a stop that the command
	 * has not noticed yet.
	 */
	if (number == SIGTSTP && stop_by_signal(SIGTSTP, false))
		kill(work->target, SIGCONT);
}

/* Returns how many processes got the signal. Signal 0 only counts them. */
static int signal_work(const struct work *work, int signal)
{
	struct descendants below;
	int count = 0;
	descendants_list(&below, work->root, false);
	if (work->root == work->command)
		count += kill(work->command, signal) == 0;
	for (size_t i = 0; i < below.count; i += 1)
		count += kill(below.pids[i], signal) == 0;
	free(below.pids);
	return count;
}

/* Waits for the end of the command, or of all its processes. Returns false if that takes too long. */
static bool await_end(struct work *work, bool waits_for_all, uint64_t limit_ms)
{
	int64_t deadline_ms = now_ms() + (int64_t)limit_ms;
	for (;;) {
		pid_t ended;
		siginfo_t info;
		int status;
		struct rusage usage;
		/* Orphans that the command left behind end as well. */
		while ((ended = wait4(-1, &status, WNOHANG, &usage)) > 0)
			if (ended == work->command) {
				work->has_ended = true;
				work->status = status;
				work->cpu_ms = cpu_ms(&usage);
			}
		if (waits_for_all ? signal_work(work, 0) == 0 : work->has_ended)
			return true;
		int left_ms = ms_until(deadline_ms);
		struct timespec left = {left_ms / 1000, left_ms % 1000 * 1000000L};
		if (sigtimedwait(&work->awaited, &info, &left) > 0) {
			if (!waits_for_all)
				pass_signal(work, &info);
		} else if (errno == EAGAIN && ms_until(deadline_ms) == 0)
			return false;
	}
}

/* As on a node, each process gets time to clean up. */
static void end_work(struct work *work)
{
	signal_work(work, SIGTERM);
	/* A stopped process handles no other signal before SIGCONT. */
	signal_work(work, SIGCONT);
	bool is_over = await_end(work, true, TIMEOUT_GRACE_MS);
	for (int round = 0; round < KILLS_MAX && !is_over; round += 1) {
		signal_work(work, SIGKILL);
		is_over = await_end(work, true, DEATH_MS);
	}
}

/* xargs, make and scripts keep dsh in their group. An interactive shell gives each job a group of its own. */
static bool is_in_callers_group(void)
{
	return getpgid(getppid()) == getpgrp() && getpgrp() != getpid();
}

/* Returns false if there is no process for the command; `outcome` then says why. */
static bool start_work(struct work *work, const struct relay *relay, struct outcome *outcome)
{
	struct sigaction before, usual = {.sa_handler = SIG_DFL};
	/* If the caller ignores SIGCHLD, the kernel would reap our child before we could. */
	sigaction(SIGCHLD, &usual, &before);
	work->awaited = relay->signals->watched;
	sigaddset(&work->awaited, SIGCHLD);
	sigprocmask(SIG_BLOCK, &work->awaited, NULL);
	/*
	 * As the subreaper we keep daemons and orphans of the command below us. But a script may have
	 * started other processes before it executed dsh. They are our children too, and go on.
	 */
	bool is_alone = waitpid(-1, NULL, WNOHANG) < 0;
	if (is_alone)
		prctl(PR_SET_CHILD_SUBREAPER, 1);
	work->command = fork();
	if (work->command == 0) {
		/* SIGKILL is the one signal that dsh cannot pass on. */
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		if (relay->options->is_detached)
			setpgid(0, 0);
		sigaction(SIGCHLD, &before, NULL);
		become_command(relay, outcome);
		hint_at_missing_command(relay->options, outcome);
		outcome_finish(outcome);
	}
	if (work->command < 0) {
		outcome_not_started(outcome, "%s: %s", relay->options->command[0], strerror(errno));
		return false;
	}
	work->root = is_alone ? getpid() : work->command;
	work->target = relay->options->is_detached ? -work->command : work->command;
	if (relay->options->is_detached)
		setpgid(work->command, 0);
	/* Signals for the whole group then reach the command once, and not a second time through us. */
	if (is_in_callers_group())
		setsid();
	/* If the command closes a pipe, the other end must notice. A line has the file of its costs open. */
	for (int each = 0; !relay->options->is_line && each < LEASE_DESCRIPTOR; each += 1)
		if (each != relay->link.input)
			close(each);
	/* That has also released the lock on this version. */
	if (!relay->options->is_line)
		hold_installation();
	return true;
}

static void run_watched(const struct relay *relay, struct outcome *outcome)
{
	struct work work = {0};
	uint64_t limit_ms = relay->options->timeout_ms;
	if (!start_work(&work, relay, outcome))
		return;
	if (await_end(&work, false, limit_ms > 0 ? limit_ms : TIMEOUT_MS_MAX)) {
		outcome->cpu_ms = work.cpu_ms;
		outcome->has_left_processes = waitpid(-1, NULL, WNOHANG) == 0;
		bool is_signalled = WIFSIGNALED(work.status);
		outcome->verdict = is_signalled ? VERDICT_SIGNALLED : VERDICT_EXITED;
		outcome->value = is_signalled ? WTERMSIG(work.status) : WEXITSTATUS(work.status);
	} else {
		outcome->verdict = VERDICT_TIMED_OUT;
		end_work(&work);
	}
}

/* The agent cannot see how a command here ends, and dshctl shows that. */
static void tell_end(struct link *link, const struct outcome *outcome)
{
	static const uint8_t types[] = {
		[VERDICT_EXITED] = FRAME_EXITED,
		[VERDICT_SIGNALLED] = FRAME_SIGNALLED,
		[VERDICT_NOT_STARTED] = FRAME_FAILED,
	};
	if (outcome->verdict == VERDICT_TIMED_OUT)
		link_send(link, CLIENT_JOB, FRAME_TIMED_OUT, NULL, 0);
	else
		link_send_byte(link, CLIENT_JOB, types[outcome->verdict], (uint8_t)outcome->value);
	link_flush(link);
}

/*
 * Only a parent learns how a command ends. But a job of an interactive shell must lead its process group itself, or
 * programs such as timeout(1) lose the terminal. So there dsh becomes the command, unless an option needs a parent.
 */
static bool needs_parent(const struct relay *relay)
{
	const struct options *options = relay->options;
	return options->timeout_ms > 0 || options->is_line || options->waits || options->is_detached ||
	       options->is_independent || (relay->runs_here && is_in_callers_group());
}

void run_here(struct relay *relay, struct outcome *outcome)
{
	if (needs_parent(relay)) {
		run_watched(relay, outcome);
		if (relay->runs_here)
			tell_end(&relay->link, outcome);
		return;
	}
	keep_lease(relay->link.input);
	become_command(relay, outcome);
}
