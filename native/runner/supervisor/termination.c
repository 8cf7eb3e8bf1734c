/* Decides when a job ends, and when that takes the termination sequence (process-tree.h). */
#include "termination.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "command-registry.h"
#include "constants.generated.h"
#include "descriptors.h"
#include "launch/join-namespace.h"
#include "launch/launch.h"
#include "supervisor-reports.h"

/* In daemon(3), the parent exits before the child has created its own session. */
enum { DAEMONIZE_WAIT_MS = 100 };

/* Tells a job's log if processes remain in the session. They are terminated, so their results will be missing. */
static void report_leftovers(const struct supervisor *self)
{
	if (!self->is_detached || self->tree.is_childless)
		return;
	struct descendants list;
	bool has_leftovers = false;
	poll(NULL, 0, DAEMONIZE_WAIT_MS);
	list_descendants(&list, getpid(), &(struct descendant_filter){.session = getpid()});
	for (size_t i = 0; i < list.count; i += 1)
		has_leftovers |= !read_process_status(list.pids[i]).is_zombie;
	free(list.pids);
	if (has_leftovers)
		send_notice(self, LEFTOVERS_MESSAGE);
}

/* If a signal has killed the command, its children get the chance to save their state before the job ends. */
static void on_command_exit(struct supervisor *self)
{
	struct process_tree *tree = &self->tree;
	report_start(self);
	if (!self->command->waits_for_eof)
		self->deadline_ms = NEVER;
	if (tree->is_terminating || !(WIFSIGNALED(tree->status) || has_exited_on_request(tree)))
		return;
	/* The remote terminal sends this signal to the whole group, without the supervisor. */
	if (self->terminal >= 0 && WTERMSIG(tree->status) == SIGINT)
		forward_to_tree(tree, SIGINT, tree->command_pid);
	/* A crash or a broken pipe is no reason to stop a daemon. */
	if (!has_exited_on_request(tree)) {
		report_leftovers(self);
		tree->filter.session = getpid();
	}
	begin_termination(tree);
}

static void finish_job(struct supervisor *self)
{
	bool has_terminal = self->terminal >= 0;
	self->is_finished = true;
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
	if (!self->command->is_local && !self->tree.is_terminating && !self->command->waits_for_eof)
		report_leftovers(self);
	self->is_reusable = self->tree.is_childless && !self->tree.is_terminating && !has_terminal &&
	                    !self->tree.usage.is_sampling && self->coherence == NULL &&
	                    self->command->gpu_count == 0 && self->command->storage_lock_count == 0;
	/* Processes that the command has left running may still need its mount namespace. */
	if (!self->tree.is_childless && self->command->namespace_pid != 0) {
		flag_command(COMMAND_EXITED);
		send_to_runner(self, MESSAGE_FRAME, FRAME_BACKGROUND);
	}
	report_exit(self, self->is_timed_out ? MESSAGE_TIMED_OUT : MESSAGE_EXITED);
}

/*
 * A stopped client writes no output, so a process that kept running could wait for that with a directory locked
 * (fs/node/session/held-requests.h). So the other process groups stop and continue with the command.
 */
static void set_tree_stopped(struct supervisor *self, bool is_stopped)
{
	struct descendants list;
	if (self->command->redirected == 0 || self->command->is_local || self->is_tree_stopped == is_stopped)
		return;
	self->is_tree_stopped = is_stopped;
	list_descendants(&list, getpid(), &(struct descendant_filter){0});
	for (size_t i = 0; i < list.count; i += 1)
		if (getpgid(list.pids[i]) != self->tree.command_pid)
			kill(list.pids[i], is_stopped ? SIGSTOP : SIGCONT);
	free(list.pids);
}

/* A local command inherits redirected output, so there is no pipe whose end --until-eof could wait for. */
static bool awaits_output_files(const struct supervisor *self)
{
	const struct command *command = self->command;
	if (!command->is_local || !command->waits_for_eof || self->is_signaled)
		return false;
	/* One scan can miss a process that forks and exits. */
	for (int scan = 0; scan < 2; scan += 1)
		for (int each = STDOUT_FILENO; each <= STDERR_FILENO; each += 1)
			if (command->redirected >> each & 1 && is_open_in_descendants(getpid(), each, false))
				return true;
	return false;
}

static void enforce_time_limit(struct supervisor *self)
{
	self->deadline_ms = NEVER;
	if (is_tree_empty(&self->tree))
		return;
	self->is_timed_out = true;
	/* With --until-eof, the runner must know this before it sees the end of the output. */
	if (self->is_finished)
		send_to_runner(self, MESSAGE_TIMED_OUT, 0);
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
	if (tree->is_terminating && continue_termination(tree, &notice)) {
		if (notice != NULL)
			send_notice(self, notice);
		return;
	}
	if (!self->is_finished && (tree->is_terminating || (tree->has_exited && !awaits_output_files(self))))
		finish_job(self);
	if (self->is_abandoned)
		_exit(0);
}

void terminate_leftovers(struct supervisor *self)
{
	struct process_tree *tree = &self->tree;
	const char *notice;
	if (!tree->is_terminating) {
		if (tree->is_childless || self->command->is_local)
			return;
		poll(NULL, 0, DAEMONIZE_WAIT_MS);
		tree->filter.session = getpid();
		begin_termination(tree);
	}
	while (reap_children(tree) != 0 || continue_termination(tree, &notice))
		poll(NULL, 0, TERMINATION_POLL_MS);
}
