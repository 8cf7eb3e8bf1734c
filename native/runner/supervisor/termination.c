/* Decides when a job ends, and when that takes the termination sequence (process-tree.h). */
#include "termination.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "command-registry.h"
#include "descriptors.h"
#include "launch/join-namespace.h"
#include "launch/launch.h"
#include "leftovers.h"
#include "supervisor-reports.h"

/* Starts to wait for the command's other processes, or if a signal has killed it, to terminate them. */
static void on_command_exit(struct supervisor *self)
{
	struct process_tree *tree = &self->tree;
	report_start(self);
	if (tree->is_terminating)
		return;
	/* The remote terminal sends this signal to the whole group, without the supervisor. */
	if (self->terminal >= 0 && WIFSIGNALED(tree->status) && WTERMSIG(tree->status) == SIGINT)
		forward_to_tree(tree, SIGINT, tree->command_pid);
	if (has_exited_on_request(tree))
		begin_termination(tree);
	/* A crash or a broken pipe is no reason to stop a daemon. */
	else if (WIFSIGNALED(tree->status))
		terminate_leftovers(self, "");
	else
		begin_leftover_wait(self);
}

static void finish_job(struct supervisor *self)
{
	bool has_terminal = self->terminal >= 0;
	bool has_waited = self->leftovers.is_waiting;
	self->is_finished = true;
	self->leftovers.is_waiting = false;
	self->deadline_ms = NEVER;
	/*
	 * Reclaim the foreground, as a shell does when a job exits. Otherwise a terminal hangup would make the
	 * kernel send SIGHUP to the command's leftover processes.
	 */
	if (has_terminal)
		tcsetpgrp(self->terminal, getpgrp());
	close_descriptor(&self->terminal);
	/* A process that outlives the command may still be compiling. */
	if (self->tree.is_childless || self->is_abandoned)
		remove_compiler_directory(self->command);
	if (self->has_failed_to_start || !(self->is_abandoned || is_remote_filesystem_alive(self->command)))
		return;
	/* After a wait, MESSAGE_OUTPUT_CLOSED may still arrive. */
	self->is_reusable = self->tree.is_childless && !self->tree.is_terminating && !has_terminal &&
	                    !has_waited && !self->tree.usage.is_sampling && self->coherence == NULL &&
	                    self->command->gpu_count == 0 && self->command->storage_lock_count == 0;
	/* Processes that the command has left running may still need its mount namespace. */
	if (!self->tree.is_childless && self->command->namespace_pid != 0) {
		if (!self->tree.is_terminating)
			release_leftovers();
		flag_command(COMMAND_EXITED);
		send_to_runner(self, MESSAGE_FRAME, FRAME_BACKGROUND);
	}
	report_exit(self, self->is_timed_out ? MESSAGE_TIMED_OUT : MESSAGE_EXITED);
}

/*
 * Stops or continues the other process groups along with the command. A stopped client writes no output, so a
 * process that kept running could wait for that with a directory locked (fs/node/session/held-requests.h).
 */
static void set_tree_stopped(struct supervisor *self, bool is_stopped)
{
	struct descendants list;
	if (self->command->redirected == 0 || self->is_tree_stopped == is_stopped)
		return;
	self->is_tree_stopped = is_stopped;
	list_descendants(&list, getpid(), &(struct descendant_filter){0});
	for (size_t i = 0; i < list.count; i += 1)
		if (getpgid(list.pids[i]) != self->tree.command_pid)
			kill(list.pids[i], is_stopped ? SIGSTOP : SIGCONT);
	free(list.pids);
}

static void enforce_time_limit(struct supervisor *self)
{
	self->deadline_ms = NEVER;
	if (is_tree_empty(&self->tree))
		return;
	self->is_timed_out = true;
	begin_termination(&self->tree);
}

void update_process_tree(struct supervisor *self)
{
	struct process_tree *tree = &self->tree;
	const char *notice;
	bool had_exited = tree->has_exited;
	for (int status; (status = reap_children(tree)) != 0;) {
		set_tree_stopped(self, WIFSTOPPED(status) && WSTOPSIG(status) == SIGTSTP);
		if (WIFSTOPPED(status))
			send_to_runner(self, MESSAGE_STOPPED, WSTOPSIG(status));
		else
			send_to_runner(self, MESSAGE_FRAME, FRAME_CONTINUED);
	}
	if (tree->has_exited)
		set_tree_stopped(self, false);
	if (tree->has_exited && !had_exited)
		on_command_exit(self);
	if (!tree->is_terminating && now_ms() >= self->deadline_ms)
		enforce_time_limit(self);
	if (self->leftovers.is_waiting && !tree->is_terminating && continue_leftover_wait(self))
		return;
	if (tree->is_terminating && continue_termination(tree, &notice)) {
		if (notice != NULL)
			send_notice(self, notice);
		return;
	}
	if (!self->is_finished && (tree->is_terminating || tree->has_exited))
		finish_job(self);
	if (self->is_abandoned)
		_exit(0);
}

void complete_termination(struct supervisor *self)
{
	struct process_tree *tree = &self->tree;
	const char *notice;
	while (tree->is_terminating && (reap_children(tree) != 0 || continue_termination(tree, &notice)))
		poll(NULL, 0, TERMINATION_POLL_MS);
}
