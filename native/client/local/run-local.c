/* Executes a command on the local node, either in place of dsh or as a supervised child. */
#include "run-local.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/agent-socket.h"
#include "clock.h"
#include "descendants.h"
#include "installation.h"
#include "memory.h"
#include "options/hints.h"
#include "path-search.h"
#include "program.h"
#include "recipe/programs.h"
#include "resource-locks.h"
#include "streams/stdio-setup.h"
#include "usage.h"

/* Stands in for "no timeout": 35 years. */
#define TIMEOUT_MS_MAX (UINT64_C(1) << 40)

enum {
	/* The time between SIGTERM and SIGKILL after a timeout, the same as on a remote node. */
	TIMEOUT_GRACE_MS = 2000,
	/*
	 * SIGKILL is sent at most this many times, because a descendant that runs as another user cannot be
	 * killed.
	 */
	KILL_ATTEMPTS_MAX = 8,
	KILL_WAIT_MS = 250,
};

bool pass_build_hook(const struct build_context *build, const char *program)
{
	char path[PATH_MAX];
	if (!find_executable(program, getenv("PATH"), path) || !inspect_executable(path).accepts_hook)
		return false;
	char **storage = allocate(measure_build_environment(build, environ), sizeof *storage);
	environ = add_build_context(build, true, environ, storage);
	return true;
}

static void exec_command(const struct local_command *command, struct outcome *outcome)
{
	struct failure failure;
	const struct options *options = command->options;
	for (int descriptor = 0; descriptor <= STDERR_FILENO; descriptor += 1)
		if (descriptor_mask_has(command->closed, descriptor))
			close(descriptor);
	/* Close stdin first, so that /dev/null is opened as descriptor 0. */
	if (options->has_null_stdin)
		close(STDIN_FILENO);
	if (options->has_null_stdin && open("/dev/null", O_RDONLY) < 0) {
		outcome_not_started(outcome, "/dev/null: %s", strerror(errno));
		return;
	}
	if (options->is_recipe)
		pass_build_hook(command->progress->build, options->command[0]);
	limit_memory(options->memory_limit);
	signals_unblock(command->signals);
	exec_program(options->command, &failure);
	outcome_exec_failed(outcome, &failure);
}

/*
 * Lets the command inherit the socket to the agent. The agent considers the job finished once that socket
 * closes.
 */
static void pass_agent_socket_to_command(int agent_socket)
{
	struct rlimit files;
	int lowest = AGENT_SOCKET_DESCRIPTOR_MIN;
	if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur <= AGENT_SOCKET_DESCRIPTOR_MIN)
		lowest = STDERR_FILENO + 1;
	if (fcntl(agent_socket, F_DUPFD, lowest) < 0)
		fcntl(agent_socket, F_SETFD, 0);
}

/* A supervised command and the processes that it has started. */
struct process_tree {
	pid_t command_pid;
	/* The ancestor of all of the command's processes: dsh if it is a subreaper, otherwise the command. */
	pid_t root_pid;
	/*
	 * The pid argument for kill(2), normally the command's pid. For a detached command the pid is negated,
	 * because such a command leads its own process group, as it would on a remote node.
	 */
	pid_t signal_target;
	/* SIGCHLD and the signals to forward. */
	sigset_t signals;
	/* Memory that the child shares until it executes the command, or MAP_FAILED. */
	_Atomic bool *has_exec_failed;
	bool has_exited;
	int status;
	struct usage usage;
};

/*
 * Forwards a signal to the command. Skips a signal from the terminal, because the command has received that one
 * directly.
 */
static void forward_signal(const struct process_tree *tree, const siginfo_t *info)
{
	int number = info->si_signo;
	bool is_terminal_signal =
		number == SIGINT || number == SIGQUIT || number == SIGTSTP || number == SIGWINCH;
	if (number != SIGCHLD && !(is_terminal_signal && info->si_code == SI_KERNEL))
		kill(tree->signal_target, number);
	/*
	 * Send SIGCONT only after dsh itself has stopped and resumed. An earlier SIGCONT could cancel the
	 * SIGTSTP before the command has seen it.
	 */
	if (number == SIGTSTP && stop_by_signal(SIGTSTP, false))
		kill(tree->signal_target, SIGCONT);
}

/* Signals all of the command's processes, and returns their number. Signal 0 only counts them. */
static int signal_tree(const struct process_tree *tree, int signal)
{
	struct descendants descendants;
	int count = 0;
	list_descendants(&descendants, tree->root_pid, false);
	if (tree->root_pid == tree->command_pid)
		count += kill(tree->command_pid, signal) == 0;
	for (size_t i = 0; i < descendants.count; i += 1)
		count += kill(descendants.pids[i], signal) == 0;
	free(descendants.pids);
	return count;
}

/*
 * Waits until the command exits, and forwards signals to it meanwhile. With `waits_for_all`, waits instead
 * until all of the command's processes have exited, and forwards nothing. Returns false on a timeout.
 */
static bool wait_for_exit(struct process_tree *tree, bool waits_for_all, int64_t deadline_ms)
{
	for (;;) {
		pid_t exited;
		siginfo_t info;
		int status;
		struct rusage usage;
		/* Also reap the command's orphans. */
		while ((exited = wait4(-1, &status, WNOHANG, &usage)) > 0) {
			if (exited == tree->command_pid || tree->root_pid == getpid())
				usage_add(&tree->usage, &usage);
			if (exited == tree->command_pid) {
				tree->has_exited = true;
				tree->status = status;
			}
		}
		if (waits_for_all ? signal_tree(tree, 0) == 0 : tree->has_exited)
			return true;
		int remaining_ms = ms_until(deadline_ms);
		struct timespec remaining = {remaining_ms / 1000, remaining_ms % 1000 * 1000000L};
		if (sigtimedwait(&tree->signals, &info, &remaining) > 0) {
			if (!waits_for_all)
				forward_signal(tree, &info);
		} else if (errno == EAGAIN && ms_until(deadline_ms) == 0)
			return false;
	}
}

/* Sends SIGTERM and later SIGKILL, so that each process gets time to clean up, as on a remote node. */
static void terminate_tree(struct process_tree *tree)
{
	signal_tree(tree, SIGTERM);
	/* A stopped process handles no other signal until it gets SIGCONT. */
	signal_tree(tree, SIGCONT);
	bool is_done = wait_for_exit(tree, true, now_ms() + TIMEOUT_GRACE_MS);
	for (int round = 0; round < KILL_ATTEMPTS_MAX && !is_done; round += 1) {
		signal_tree(tree, SIGKILL);
		is_done = wait_for_exit(tree, true, now_ms() + KILL_WAIT_MS);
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
static bool spawn_command(struct process_tree *tree, const struct local_command *command,
                          struct outcome *outcome)
{
	struct sigaction old_action, default_action = {.sa_handler = SIG_DFL};
	/* If the caller ignores SIGCHLD, the kernel would reap the child before dsh could. */
	sigaction(SIGCHLD, &default_action, &old_action);
	tree->signals = command->signals->watched;
	sigaddset(&tree->signals, SIGCHLD);
	sigprocmask(SIG_BLOCK, &tree->signals, NULL);
	/*
	 * As a subreaper, dsh adopts the command's daemons and orphans, and treats all of its own descendants
	 * as the command's. But if a script started other processes before it executed dsh, those are children
	 * of dsh too, and must keep running. In that case dsh does not become a subreaper.
	 */
	bool has_no_children = waitpid(-1, NULL, WNOHANG) < 0;
	if (has_no_children)
		prctl(PR_SET_CHILD_SUBREAPER, 1);
	tree->command_pid = fork();
	if (tree->command_pid == 0) {
		/* dsh cannot forward SIGKILL, so have the kernel kill the command when dsh dies. */
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		if (command->options->is_detached)
			setpgid(0, 0);
		sigaction(SIGCHLD, &old_action, NULL);
		exec_command(command, outcome);
		if (tree->has_exec_failed != MAP_FAILED)
			*tree->has_exec_failed = true;
		if (!command->options->is_recipe)
			add_not_found_hint(command->options->command, outcome);
		outcome_exit(outcome);
	}
	if (tree->command_pid < 0) {
		outcome_not_started(outcome, "%s: %s", command->options->command[0], strerror(errno));
		return false;
	}
	tree->root_pid = has_no_children ? getpid() : tree->command_pid;
	tree->signal_target = command->options->is_detached ? -tree->command_pid : tree->command_pid;
	if (command->options->is_detached)
		setpgid(tree->command_pid, 0);
	/*
	 * Leave the caller's process group. If dsh stayed in it, a signal sent to that group would reach the
	 * command twice: directly, and forwarded by dsh.
	 */
	if (is_in_callers_group())
		setsid();
	/*
	 * Close inherited descriptors, so that a pipe's other end notices when the command closes its copy. The
	 * recipe client saves that time, because make waits for its exit anyway.
	 */
	for (int descriptor = 0; !command->options->is_recipe && descriptor < AGENT_SOCKET_DESCRIPTOR_MIN;
	     descriptor += 1)
		if (descriptor != command->link->input)
			close(descriptor);
	/* Closing the descriptors also released the lock from lock_installation, so take that lock again. */
	if (!command->options->is_recipe)
		lock_installation();
	return true;
}

/*
 * Has the kernel kill `target`, as for kill(2), when this process dies, or nobody if it is 0. Unlike
 * PR_SET_PDEATHSIG, this reaches a process group: closing either end of a pipe signals the other end's owner.
 */
static void kill_on_death(const int pipe_ends[2], pid_t target)
{
	for (int i = 0; i < 2; i += 1) {
		fcntl(pipe_ends[i], F_SETOWN, target);
		fcntl(pipe_ends[i], F_SETSIG, SIGKILL);
		fcntl(pipe_ends[i], F_SETFL, O_ASYNC);
	}
}

/* Waits for the command, and reports a detached job's usage meanwhile. Returns false at the time limit. */
static bool wait_for_command(struct process_tree *tree, const struct local_command *command)
{
	const struct options *options = command->options;
	int64_t deadline_ms =
		now_ms() + (int64_t)(options->timeout_ms > 0 ? options->timeout_ms : TIMEOUT_MS_MAX);
	while (options->is_detached && ms_until(deadline_ms) > USAGE_INTERVAL_MS) {
		if (wait_for_exit(tree, false, now_ms() + USAGE_INTERVAL_MS))
			return true;
		usage_sample(&tree->usage);
		report_usage(command->progress, usage_cpu_ms(&tree->usage), tree->usage.peak_memory_bytes);
	}
	if (wait_for_exit(tree, false, deadline_ms))
		return true;
	/* Looking for a hint takes a while, and must not turn "command not found" into a timeout. */
	bool is_reporting_error = tree->has_exec_failed != MAP_FAILED && *tree->has_exec_failed;
	return is_reporting_error && wait_for_exit(tree, false, now_ms() + (int64_t)TIMEOUT_MS_MAX);
}

static void run_supervised(const struct local_command *command, struct outcome *outcome)
{
	struct process_tree tree = {.has_exec_failed = MAP_FAILED};
	if (command->options->timeout_ms > 0)
		tree.has_exec_failed =
			mmap(NULL, 1, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	int64_t start_ms = now_ms();
	if (!spawn_command(&tree, command, outcome))
		return;
	/* A detached job's children would otherwise keep running unlisted, and next to its retry. */
	int lifeline[2];
	bool has_lifeline = command->options->is_detached && pipe2(lifeline, O_CLOEXEC) == 0;
	if (has_lifeline)
		kill_on_death(lifeline, tree.signal_target);
	if (wait_for_command(&tree, command)) {
		outcome->has_background_processes = waitpid(-1, NULL, WNOHANG) == 0;
		bool is_signaled = WIFSIGNALED(tree.status);
		outcome->kind = is_signaled ? OUTCOME_SIGNALED : OUTCOME_EXITED;
		outcome->value = is_signaled ? WTERMSIG(tree.status) : WEXITSTATUS(tree.status);
	} else {
		outcome->kind = OUTCOME_TIMED_OUT;
		terminate_tree(&tree);
	}
	if (has_lifeline)
		kill_on_death(lifeline, 0);
	report_usage(command->progress, usage_cpu_ms(&tree.usage), tree.usage.peak_memory_bytes);
	outcome->run_ms = clamp_ms((uint64_t)(now_ms() - start_ms));
}

/*
 * Sends the outcome to the agent, so that dshctl can show it. The agent cannot observe a local command itself.
 */
static void send_outcome(struct link *link, const struct outcome *outcome)
{
	static const uint8_t types[] = {
		[OUTCOME_EXITED] = FRAME_EXITED,
		[OUTCOME_SIGNALED] = FRAME_SIGNALED,
		[OUTCOME_NOT_STARTED] = FRAME_FAILED,
	};
	if (outcome->kind == OUTCOME_TIMED_OUT)
		link_send(link, CLIENT_JOB, FRAME_TIMED_OUT, NULL, 0);
	else
		link_send_byte(link, CLIENT_JOB, types[outcome->kind], (uint8_t)outcome->value);
	link_flush(link);
}

/*
 * Returns whether dsh must fork and supervise the command, instead of replacing itself with the command.
 * Supervising is preferable, because only a parent can report the exit status to the agent. But a command from
 * an interactive shell must lead its own process group, or programs such as timeout(1) lose the terminal. So
 * dsh replaces itself with such a command, unless an option requires supervision.
 */
static bool needs_supervision(const struct local_command *command)
{
	const struct options *options = command->options;
	return options->timeout_ms > 0 || options->is_recipe || options->should_queue ||
	       options->is_detached || options->hands_over_detached_job ||
	       (command->is_placed && is_in_callers_group());
}

void run_local(const struct local_command *command, struct outcome *outcome)
{
	if (needs_supervision(command)) {
		run_supervised(command, outcome);
		/* The daemon checks the lock as soon as it hears of the exit. */
		release_resource_lock();
		if (command->is_placed)
			send_outcome(command->link, outcome);
		return;
	}
	pass_agent_socket_to_command(command->link->input);
	exec_command(command, outcome);
}
