/* Executes a plain command on the local node, either in place of dsh or as a supervised child. */
#include "run-local.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "constants.generated.h"
#include "delayed-notice.h"
#include "diagnostic.h"
#include "installation.h"
#include "memory.h"
#include "options/hints.h"
#include "path-search.h"
#include "process-tree.h"
#include "program.h"
#include "recipe/programs.h"
#include "remote/frame-handlers.h"
#include "resource-locks.h"
#include "streams/stdio-setup.h"
#include "usage.h"

bool pass_build_hook(const struct build_context *build, const char *program)
{
	char path[PATH_MAX];
	if (!find_executable(program, getenv("PATH"), path) || !inspect_executable(path).accepts_hook)
		return false;
	char **storage = allocate(measure_build_environment(build, environ), sizeof *storage);
	environ = add_build_context(build, true, environ, storage);
	return true;
}

static void exec_command(struct relay *relay, struct outcome *outcome)
{
	struct failure failure;
	const struct options *options = relay->options;
	for (int descriptor = 0; descriptor <= STDERR_FILENO; descriptor += 1)
		if (descriptor_mask_has(relay->stdio->closed, descriptor))
			close(descriptor);
	/* Close stdin first, so that /dev/null is opened as descriptor 0. */
	if (options->has_null_stdin)
		close(STDIN_FILENO);
	if (options->has_null_stdin && open("/dev/null", O_RDONLY) < 0) {
		outcome_not_started(outcome, "/dev/null: %s", strerror(errno));
		return;
	}
	if (options->is_recipe)
		pass_build_hook(relay->progress->build, options->command[0]);
	signals_unblock(relay->signals);
	exec_program(options->command, &failure);
	outcome_exec_failed(outcome, &failure);
}

/*
 * Lets the command inherit the socket to the agent. The agent considers the job finished once that socket
 * closes, and `dshctl kill` finds the command's orphans by it.
 */
static void pass_agent_socket_to_command(int agent_socket)
{
	/* The limit on open files may rule out such a high number. */
	if (fcntl(agent_socket, F_DUPFD, AGENT_SOCKET_DESCRIPTOR_MIN) < 0)
		fcntl(agent_socket, F_SETFD, 0);
}

/* The state of a command that dsh runs as its child. */
struct supervision {
	struct relay *relay;
	struct process_tree tree;
	/* SIGCHLD and the signals to forward. */
	sigset_t signals;
};

/* Forwards a signal to the command. It must not get one twice that was sent to its process group or tree. */
static void forward_signal(struct process_tree *tree, const siginfo_t *info)
{
	int number = info->si_signo;
	bool is_terminal_signal =
		number == SIGINT || number == SIGQUIT || number == SIGTSTP || number == SIGWINCH;
	pid_t reached_group = is_terminal_signal && info->si_code == SI_KERNEL ? getpgrp() : 0;
	if (info->si_code == SI_QUEUE && info->si_value.sival_int == TERMINATION_SIGNAL_VALUE)
		reached_group = ALL_GROUPS;
	forward_to_tree(tree, number, reached_group);
	/*
	 * Send SIGCONT only after dsh itself has stopped and resumed. An earlier SIGCONT could cancel the
	 * SIGTSTP before the command has seen it.
	 */
	if (number == SIGTSTP && stop_by_signal(SIGTSTP, false))
		forward_to_tree(tree, SIGCONT, 0);
}

/* Handles the next signal, unless `timeout_ms` passes first. */
static void wait_for_signal(struct supervision *self, int timeout_ms)
{
	siginfo_t info;
	struct timespec timeout = {timeout_ms / 1000, timeout_ms % 1000 * 1000000L};
	int number = sigtimedwait(&self->signals, &info, &timeout);
	if (number > 0 && number != SIGCHLD)
		forward_signal(&self->tree, &info);
	while (number == SIGCHLD && reap_children(&self->tree) != 0)
		continue;
}

static void terminate_tree(struct supervision *self)
{
	const char *notice;
	begin_termination(&self->tree);
	while (continue_termination(&self->tree, &notice)) {
		if (notice != NULL && !self->relay->options->is_quiet)
			print_diagnostic("%s", notice);
		wait_for_signal(self, TERMINATION_POLL_MS);
	}
}

/*
 * Returns whether dsh shares the caller's process group. It does under xargs, make and scripts, whereas an
 * interactive shell creates a process group for each command line.
 */
static bool is_in_callers_group(void)
{
	return getpgid(getppid()) == getpgrp() && getpgrp() != getpid();
}

/* Forks and executes the command. Returns false and sets `outcome` if the fork fails. */
static bool spawn_command(struct supervision *self, struct outcome *outcome)
{
	struct relay *relay = self->relay;
	struct process_tree *tree = &self->tree;
	struct sigaction old_action, default_action = {.sa_handler = SIG_DFL};
	/* If the caller ignores SIGCHLD, the kernel would reap the child before dsh could. */
	sigaction(SIGCHLD, &default_action, &old_action);
	self->signals = relay->signals->watched;
	sigaddset(&self->signals, SIGCHLD);
	sigprocmask(SIG_BLOCK, &self->signals, NULL);
	/*
	 * As a subreaper, dsh adopts the command's daemons and orphans, and treats all of its own descendants
	 * as the command's. But if a script started other processes before it executed dsh, those are children
	 * of dsh too, and must keep running.
	 */
	if (waitpid(-1, NULL, WNOHANG) >= 0)
		list_descendants(&tree->filter.excluded, getpid(), &(struct descendant_filter){0});
	prctl(PR_SET_CHILD_SUBREAPER, 1);
	tree->command_pid = fork();
	if (tree->command_pid == 0) {
		/* dsh cannot forward SIGKILL, so have the kernel kill the command when dsh dies. */
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		sigaction(SIGCHLD, &old_action, NULL);
		exec_command(relay, outcome);
		if (!relay->options->is_recipe)
			add_not_found_hint(relay->options->command, outcome);
		report_and_exit(relay->progress);
	}
	if (tree->command_pid < 0) {
		outcome_not_started(outcome, "%s: %s", relay->options->command[0], strerror(errno));
		return false;
	}
	/* A signal for dsh's process group reaches the command directly, and must not be forwarded too. */
	if (is_in_callers_group())
		setsid();
	/*
	 * Close inherited descriptors, so that a pipe's other end notices when the command closes its copy. The
	 * recipe client saves that time, because make waits for its exit anyway. dsh needs stderr for its notice.
	 */
	for (int descriptor = 0; !relay->options->is_recipe && descriptor < AGENT_SOCKET_DESCRIPTOR_MIN;
	     descriptor += 1)
		if (descriptor != relay->link.input && descriptor != STDERR_FILENO &&
		    (descriptor == 0 || descriptor != relay->progress->outcome_channel))
			close(descriptor);
	/* Closing the descriptors also released the lock from lock_installation, so take that lock again. */
	if (!relay->options->is_recipe)
		lock_installation();
	return true;
}

static void run_supervised(struct relay *relay, struct outcome *outcome)
{
	struct supervision self = {.relay = relay, .tree.grace_ms = relay->options->grace_ms};
	const struct process_tree *tree = &self.tree;
	int64_t start_ms = now_ms();
	if (!spawn_command(&self, outcome))
		return;
	out_of_memory_status = EXIT_LOST;
	while (!tree->has_exited && !tree->is_terminating) {
		print_due_notice(relay);
		wait_for_signal(&self, relay->notice_deadline_ms != 0 ? ms_until(relay->notice_deadline_ms)
		                                                      : INT_MAX);
	}
	if (tree->is_terminating || has_exited_on_request(tree))
		terminate_tree(&self);
	bool is_signaled = WIFSIGNALED(tree->status);
	outcome->has_background_processes = !tree->is_childless;
	outcome->kind = is_signaled ? OUTCOME_SIGNALED : OUTCOME_EXITED;
	outcome->value = is_signaled ? WTERMSIG(tree->status) : WEXITSTATUS(tree->status);
	report_usage(relay->progress, usage_cpu_ms(&tree->usage), tree->usage.peak_memory_bytes);
	outcome->run_ms = clamp_ms((uint64_t)(now_ms() - start_ms));
	free(tree->order.members);
	free(tree->filter.excluded.pids);
}

void finish_local_command(struct relay *relay, const struct outcome *outcome)
{
	static const uint8_t types[] = {
		[OUTCOME_EXITED] = FRAME_EXITED,
		[OUTCOME_SIGNALED] = FRAME_SIGNALED,
		[OUTCOME_NOT_STARTED] = FRAME_FAILED,
	};
	struct link *link = &relay->link;
	/* The daemon checks the lock as soon as it hears of the exit. */
	release_resource_lock();
	if (!relay->is_placed_locally || outcome->kind == OUTCOME_LOST)
		return;
	if (outcome->kind == OUTCOME_TIMED_OUT)
		link_send(link, CLIENT_JOB, FRAME_TIMED_OUT, NULL, 0);
	else
		link_send_byte(link, CLIENT_JOB, types[outcome->kind], (uint8_t)outcome->value);
	link_flush(link);
}

void run_local(struct relay *relay, struct outcome *outcome)
{
	/*
	 * Supervising is preferable, because only a parent can report the exit status to the agent. But a command
	 * from an interactive shell must lead its own process group, or programs such as timeout(1) lose the terminal.
	 */
	if (relay->options->is_recipe || relay->progress->outcome_channel != 0 ||
	    (relay->is_placed_locally && is_in_callers_group())) {
		run_supervised(relay, outcome);
		return;
	}
	delegate_notice(relay);
	pass_agent_socket_to_command(relay->link.input);
	exec_command(relay, outcome);
}
