/* Terminates a job: reaps the command, sends SIGTERM to its process tree, and SIGKILL after a grace period. */
#include "termination.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "command-registry.h"
#include "descendants.h"
#include "descriptors.h"
#include "launch/join-namespace.h"
#include "supervisor-reports.h"

enum {
	TIMEOUT_GRACE_MS = 2000,
	/*
	 * How long to wait before terminating leftover processes (those that outlive the command). The wait
	 * gives a daemonizing process time to create its own session: in daemon(3), the parent exits before the
	 * child has done so.
	 */
	DAEMONIZE_WAIT_MS = 100,
	LEFTOVERS_GRACE_MS = 1000,
	/*
	 * After sending a fatal signal, how long to wait for the process group to exit, and how long for the
	 * whole process tree. These times are enough even on a busy node.
	 */
	GROUP_EXIT_MS = 100,
	TREE_EXIT_MS = 250,
	/*
	 * Give up killing after this many rounds of TREE_EXIT_MS (two seconds in total), because the tree may
	 * contain another user's processes, which cannot be killed.
	 */
	KILL_ROUNDS_MAX = 8,
	/*
	 * The maximum number of scans of a process tree that keeps growing. After that, the processes found so
	 * far are killed.
	 */
	SCANS_MAX = 30,
};

static void on_command_exit(struct supervisor *self, bool is_childless)
{
	bool has_terminal = self->terminal >= 0;
	report_start(self);
	/*
	 * Reclaim the foreground, as a shell does when a job exits. Otherwise a terminal hangup would make the
	 * kernel send SIGHUP to the command's leftover processes.
	 */
	if (self->terminal >= 0)
		tcsetpgrp(self->terminal, getpgrp());
	close_descriptor(&self->terminal);
	/* The time limit applies to the command, not to its leftover processes. */
	if (!self->is_terminating)
		self->deadline_ms = NEVER;
	if (self->is_terminating || self->has_failed_to_start || !is_remote_filesystem_alive(self->command))
		return;
	self->is_reusable = is_childless && !has_terminal && !self->usage.is_sampling &&
	                    self->coherence == NULL && self->command->gpu_count == 0;
	/* Processes that the command has left running may still need its mount namespace. */
	if (!is_childless && self->command->namespace_pid != 0) {
		flag_command(COMMAND_EXITED);
		send_to_runner(self, MESSAGE_FRAME, FRAME_BACKGROUND);
	}
	report_exit(self, MESSAGE_EXITED);
}

/*
 * Reaps exited children, and notifies the runner if the command has stopped, continued or exited. Returns true if no child
 * remains.
 */
static bool reap_children(struct supervisor *self)
{
	int status;
	pid_t pid;
	struct rusage usage;
	bool was_reaped = self->is_reaped;
	while ((pid = wait4(-1, &status, WNOHANG | WUNTRACED | WCONTINUED, &usage)) > 0) {
		if (WIFEXITED(status) || WIFSIGNALED(status))
			usage_add(&self->usage, &usage);
		if (pid != self->command_pid)
			continue;
		if (WIFSTOPPED(status)) {
			send_to_runner(self, MESSAGE_STOPPED, WSTOPSIG(status));
			continue;
		}
		if (WIFCONTINUED(status)) {
			send_to_runner(self, MESSAGE_FRAME, FRAME_CONTINUED);
			continue;
		}
		self->is_reaped = true;
		self->status = status;
	}
	bool is_childless = pid < 0 && errno == ECHILD;
	if (self->is_reaped && !was_reaped)
		on_command_exit(self, is_childless);
	return is_childless;
}

/*
 * Reports the outcome once the whole tree has exited, so that the outcome covers all of the job's processes.
 */
static void finish_termination(struct supervisor *self)
{
	self->is_terminating = false;
	self->deadline_ms = NEVER;
	if (!self->has_failed_to_start)
		report_exit(self, self->is_timed_out ? MESSAGE_TIMED_OUT : MESSAGE_EXITED);
	if (self->is_abandoned)
		_exit(0);
}

void handle_child_events(struct supervisor *self)
{
	if (reap_children(self) && self->is_terminating)
		finish_termination(self);
}

static bool wait_until_childless(struct supervisor *self, int timeout_ms)
{
	struct signalfd_siginfo information;
	int64_t deadline_ms = now_ms() + timeout_ms;
	for (;;) {
		if (reap_children(self))
			return true;
		struct pollfd watched = {.fd = self->signals, .events = POLLIN};
		if (poll(&watched, 1, ms_until(deadline_ms)) == 0)
			return false;
		while (read(self->signals, &information, sizeof information) > 0)
			continue;
	}
}

/*
 * Stops all descendants, so that none can fork and escape, and then sends them SIGKILL.
 *
 * Each scan of /proc sends SIGSTOP to the processes that it finds. Scanning continues until two consecutive
 * scans find the same number of processes, which means that all were stopped before the second scan. A process
 * that is about to stop cannot fork, because the kernel restarts a fork if a signal is pending.
 */
static void freeze_and_kill(void)
{
	size_t previous_count = 0;
	for (int scan = 1;; scan += 1) {
		struct descendants list;
		list_descendants(&list, getpid(), true);
		bool is_complete = list.count == previous_count || scan == SCANS_MAX;
		previous_count = list.count;
		for (size_t i = 0; is_complete && i < list.count; i += 1)
			kill(list.pids[i], SIGKILL);
		free(list.pids);
		if (is_complete)
			return;
	}
}

/*
 * Kills the command's process group before scanning for other descendants, because /proc is slow to read and
 * many supervisors may be reading it at once.
 */
void kill_descendants(struct supervisor *self)
{
	flag_command(COMMAND_CANCELED);
	/*
	 * Once the command has been reaped, the kernel may reuse its PID as the ID of an unrelated process
	 * group.
	 */
	if (!self->is_reaped)
		kill(-self->command_pid, SIGKILL);
	bool is_childless = wait_until_childless(self, GROUP_EXIT_MS);
	for (int round = 0; round < KILL_ROUNDS_MAX && !is_childless; round += 1) {
		freeze_and_kill();
		is_childless = wait_until_childless(self, TREE_EXIT_MS);
	}
}

/*
 * Sends SIGTERM to all descendants, starting with the command's process group. Most commands then exit
 * promptly, which avoids a scan of /proc.
 */
static void send_sigterm(struct supervisor *self)
{
	pid_t signaled_group = 0;
	if (!self->is_reaped) {
		signaled_group = self->command_pid;
		kill(-signaled_group, SIGTERM);
		/* A stopped process handles SIGTERM only after it is continued. */
		kill(-signaled_group, SIGCONT);
		if (wait_until_childless(self, GROUP_EXIT_MS))
			return;
	}
	struct descendants list;
	list_descendants(&list, getpid(), false);
	for (size_t i = 0; i < list.count; i += 1) {
		if (getpgid(list.pids[i]) == signaled_group)
			continue;
		kill(list.pids[i], SIGTERM);
		kill(list.pids[i], SIGCONT);
	}
	free(list.pids);
}

/*
 * Leftover processes are terminated because they would run unnoticed on a remote node. A process that has
 * daemonized has its own session, so it keeps running.
 */
void terminate_leftovers(struct supervisor *self)
{
	pid_t session = getpid();
	if (wait_until_childless(self, DAEMONIZE_WAIT_MS))
		return;
	signal_session(session, SIGTERM, session);
	signal_session(session, SIGCONT, session);
	if (!wait_until_childless(self, LEFTOVERS_GRACE_MS))
		signal_session(session, SIGKILL, session);
}

void begin_termination(struct supervisor *self, int grace_ms)
{
	int64_t deadline_ms = now_ms() + grace_ms;
	if (!self->is_terminating || deadline_ms < self->deadline_ms)
		self->deadline_ms = deadline_ms;
	if (!self->is_terminating) {
		self->is_terminating = true;
		send_sigterm(self);
	}
	handle_child_events(self);
}

void handle_deadline(struct supervisor *self)
{
	if (self->is_terminating) {
		kill_descendants(self);
		finish_termination(self);
	} else {
		self->is_timed_out = true;
		begin_termination(self, TIMEOUT_GRACE_MS);
	}
}
