/* Ends a job: reaps the command, asks its process tree to end, then kills that. */
#include "supervisor.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "descendants.h"
#include "descriptors.h"
#include "join-namespace.h"

enum {
	TIMEOUT_GRACE_MS = 2000,
	/* In daemon(3), the parent exits before the child has a session of its own. So wait a moment. */
	LEFTOVERS_SETTLE_MS = 100,
	LEFTOVERS_GRACE_MS = 1000,
	/* A process that dies of a signal is gone within this time, even on a busy machine. */
	GROUP_DEATH_MS = 100,
	TREE_DEATH_MS = 250,
	/* After two seconds, give up: processes of another user cannot be killed. */
	KILLS_MAX = 8,
	/* How often to look at a tree that keeps growing, before killing what was found so far. */
	LOOKS_MAX = 30,
};

static void note_end(struct supervisor *self, bool is_childless)
{
	bool has_terminal = self->terminal >= 0;
	settle_start(self);
	/*
	 * Take back the foreground, as a shell does when a job has ended. Otherwise, if the
	 * terminal hangs up, the kernel would send SIGHUP to what the command left behind.
	 */
	if (self->terminal >= 0)
		tcsetpgrp(self->terminal, getpgrp());
	close_descriptor(&self->terminal);
	/* The time limit is for the command, not for what it leaves behind. */
	if (!self->is_ending)
		self->deadline_ms = NEVER;
	if (self->is_ending || self->has_failed || !has_files(self->started))
		return;
	self->is_free = is_childless && !has_terminal && self->files == NULL && self->started->gpu_count == 0;
	if (!is_childless && self->started->view != 0)
		tell(self, LEASE_BACKGROUND, 0);
	tell_end(self, LEASE_ENDED);
}

/* Reaps ended children, and reports if the command has stopped. Returns true if no child is left. */
static bool reap(struct supervisor *self)
{
	int status;
	pid_t pid;
	struct rusage usage;
	bool was_reaped = self->is_reaped;
	while ((pid = wait4(-1, &status, WNOHANG | WUNTRACED, &usage)) > 0) {
		if (pid != self->command)
			continue;
		if (WIFSTOPPED(status)) {
			tell(self, LEASE_STOPPED, WSTOPSIG(status));
			continue;
		}
		self->is_reaped = true;
		self->status = status;
		self->cpu_ms = cpu_ms(&usage);
	}
	bool is_childless = pid < 0 && errno == ECHILD;
	if (self->is_reaped && !was_reaped)
		note_end(self, is_childless);
	return is_childless;
}

/* Call it when the whole tree has ended. The outcome is reported only now, so it covers all processes. */
static void finish_ending(struct supervisor *self)
{
	self->is_ending = false;
	self->deadline_ms = NEVER;
	if (!self->has_failed)
		tell_end(self, self->is_timed_out ? LEASE_TIMED_OUT : LEASE_ENDED);
	if (self->is_abandoned)
		_exit(0);
}

void note_children(struct supervisor *self)
{
	if (reap(self) && self->is_ending)
		finish_ending(self);
}

static bool await_childless(struct supervisor *self, int patience_ms)
{
	struct signalfd_siginfo information;
	int64_t deadline_ms = now_ms() + patience_ms;
	for (;;) {
		if (reap(self))
			return true;
		struct pollfd watched = {.fd = self->signals, .events = POLLIN};
		if (poll(&watched, 1, ms_until(deadline_ms)) == 0)
			return false;
		while (read(self->signals, &information, sizeof information) > 0)
			continue;
	}
}

/*
 * Stops all processes below, so that none can fork and escape, and then sends SIGKILL to them.
 *
 * Looks until two looks find the same number of processes: all of them were stopped before the second. A
 * process that is about to stop can no longer fork, because the kernel restarts a fork when a signal is
 * pending.
 */
static void freeze_and_kill(void)
{
	size_t before = 0;
	for (int look = 1;; look += 1) {
		struct descendants list;
		descendants_list(&list, getpid(), true);
		bool is_whole = list.count == before || look == LOOKS_MAX;
		before = list.count;
		for (size_t i = 0; is_whole && i < list.count; i += 1)
			kill(list.pids[i], SIGKILL);
		free(list.pids);
		if (is_whole)
			return;
	}
}

/* Tries the cheapest way first: /proc is slow to read, and many supervisors may read it at once. */
void kill_everything(struct supervisor *self)
{
	/* After the command was reaped, its pid may belong to another process group. */
	if (!self->is_reaped)
		kill(-self->command, SIGKILL);
	bool is_over = await_childless(self, GROUP_DEATH_MS);
	for (int round = 0; round < KILLS_MAX && !is_over; round += 1) {
		freeze_and_kill();
		is_over = await_childless(self, TREE_DEATH_MS);
	}
}

/*
 * Asks the command's process group first. Most commands then end within moments, which saves
 * reading /proc.
 */
static void ask_to_end(struct supervisor *self)
{
	pid_t told = 0;
	if (!self->is_reaped) {
		told = self->command;
		kill(-told, SIGTERM);
		/* A stopped process handles SIGTERM only after it is continued. */
		kill(-told, SIGCONT);
		if (await_childless(self, GROUP_DEATH_MS))
			return;
	}
	struct descendants list;
	descendants_list(&list, getpid(), false);
	for (size_t i = 0; i < list.count; i += 1) {
		if (getpgid(list.pids[i]) == told)
			continue;
		kill(list.pids[i], SIGTERM);
		kill(list.pids[i], SIGCONT);
	}
	free(list.pids);
}

/*
 * Ends the processes that are left in the session, because nobody would know of them. A daemon has
 * a session of its own, so it goes on.
 */
void end_leftovers(struct supervisor *self)
{
	pid_t session = getpid();
	if (await_childless(self, LEFTOVERS_SETTLE_MS))
		return;
	signal_session(session, SIGTERM, session);
	signal_session(session, SIGCONT, session);
	if (!await_childless(self, LEFTOVERS_GRACE_MS))
		signal_session(session, SIGKILL, session);
}

void begin_ending(struct supervisor *self, int grace_ms)
{
	int64_t deadline_ms = now_ms() + grace_ms;
	if (!self->is_ending || deadline_ms < self->deadline_ms)
		self->deadline_ms = deadline_ms;
	if (!self->is_ending) {
		self->is_ending = true;
		ask_to_end(self);
	}
	note_children(self);
}

void pass_deadline(struct supervisor *self)
{
	if (self->is_ending) {
		kill_everything(self);
		finish_ending(self);
	} else {
		self->is_timed_out = true;
		begin_ending(self, TIMEOUT_GRACE_MS);
	}
}
