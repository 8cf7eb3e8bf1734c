/*
 * The supervisor's main loop, which ensures that no process of a job keeps running after the runner is lost.
 * The rules are:
 *
 * - The command leads a process group in the supervisor's session, but not the session itself. A session leader
 *   has no parent in its session, so the kernel would consider its group orphaned, and ^Z could not stop it.
 *   The supervisor plays the role of a job control shell.
 * - The supervisor is a subreaper (PR_SET_CHILD_SUBREAPER). So while the job is active, all of its processes
 *   remain descendants of the supervisor, even those that have daemonized by creating their own session.
 * - If the supervisor socket closes unexpectedly, all descendants get SIGKILL immediately, because another node
 *   may already be rerunning the command. A compiler given time to clean up would remove the output file of
 *   that second run. Every other way to stop a job takes the termination sequence (process-tree.h).
 * - A command that has exited may have left processes behind. leftovers.h says which of them the job waits for,
 *   and which keep running.
 * - If the command has left no process behind, not even a daemonized one, the supervisor runs the next command.
 *   That avoids creating a process, which is the largest cost in starting a short command.
 * - If the supervisor itself is killed, the command dies with it (PR_SET_PDEATHSIG), and the runner kills the
 *   rest of the session. Only a process in another session escapes.
 */
#include "supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/select.h>
#include <sys/signalfd.h>
#include <time.h>
#include <unistd.h>

#include "clock.h"
#include "command-registry.h"
#include "command/command.h"
#include "descriptors.h"
#include "job-locks.h"
#include "launch/input-file.h"
#include "launch/join-namespace.h"
#include "launch/launch.h"
#include "launch/priority.h"
#include "leftovers.h"
#include "mount-kind.h"
#include "signal-set.h"
#include "supervisor-reports.h"
#include "termination.h"

/* How often to retry a delayed exit message. */
enum { EXIT_RETRY_MS = 10 };
/* The bounds of the pause between two checks of a sync point, which doubles each time. */
enum { SYNC_PAUSE_US_MIN = 50, SYNC_PAUSE_US_MAX = 20 * 1000 };

/* Indexes into the poll(2) array. */
enum { EXEC_PIPE, SUPERVISOR_SOCKET, SIGNALS, COHERENCE, WATCHED_COUNT };

static void on_signals(struct supervisor *self)
{
	struct signalfd_siginfo information;
	while (read(self->signals, &information, sizeof information) == sizeof information) {
		int number = (int)information.ssi_signo;
		bool is_from_terminal = information.ssi_code == SI_KERNEL;
		/* The kernel signals only the session leader when the terminal hangs up. */
		if (number == SIGHUP && is_from_terminal) {
			forward_to_group(&self->tree, SIGHUP, 0);
			forward_to_group(&self->tree, SIGCONT, 0);
		}
		/* The supervisor is in the terminal's foreground while the report of the exit is delayed. */
		if (number == SIGINT && self->is_finished)
			self->is_signaled = true;
		/* If the job ends right after this, its whole login session has been signaled. */
		if (number == SIGTERM)
			self->tree.delivered =
				(struct delivery){SIGTERM, ALL_GROUPS, now_ms() + SESSION_STOP_MS};
		if (self->leftovers.is_waiting && (is_from_terminal || number == CANCEL_SIGNAL))
			signal_leftovers(self, number);
		else if (number == CANCEL_SIGNAL)
			begin_termination(&self->tree);
	}
}

static void on_runner_message(struct supervisor *self)
{
	struct supervisor_message message;
	switch (supervisor_socket_receive(self->supervisor_socket, &message)) {
	case RECEIVED_NOTHING:
		return;
	case RECEIVED_EOF:
		self->tree.filter = (struct descendant_filter){.drains_agent = true};
		kill_tree(&self->tree);
		remove_compiler_directory(self->command);
		_exit(0);
	case RECEIVED_MESSAGE:
		break;
	}
	if (message.type == MESSAGE_SIGNAL) {
		self->is_signaled = true;
		/* The runner may have reacted to a SIGTERM that this process has not read yet. */
		on_signals(self);
		/* If the command has exited by itself, the signal must end the wait for its leftovers. */
		update_process_tree(self);
		if (message.value == CANCEL_SIGNAL && message.target != ALL_GROUPS)
			self->tree.delivered.expiry_ms = 0;
		if (self->leftovers.is_waiting)
			signal_leftovers(self, message.value);
		else if (message.value == CANCEL_SIGNAL || message.target == COMMAND_ONLY ||
		         self->is_finished)
			forward_to_tree(&self->tree, message.value, 0);
		else
			forward_to_group(&self->tree, message.value, message.target > 1 ? message.target : 0);
	} else if (message.type == MESSAGE_TERMINATE) {
		self->is_abandoned = true;
		self->tree.grace_ms = (uint64_t)message.value;
		/* A nested agent is about to lose its files, and must not keep its channels open. */
		self->tree.filter = (struct descendant_filter){.drains_agent = true};
		begin_termination(&self->tree);
		flag_command(COMMAND_CANCELED);
	} else if (message.type == MESSAGE_OUTPUT_CLOSED) {
		self->leftovers.outputs.are_closed = true;
	} else if (message.type == MESSAGE_RELEASE) {
		complete_termination(self);
		_exit(0);
	}
}

static bool open_signalfd(struct supervisor *self)
{
	sigset_t all;
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	/*
	 * Reset all dispositions. The runner ignores SIGCHLD so that the kernel reaps its supervisors, but in
	 * the supervisor that would discard the command's exit status. Commands must not inherit ignored
	 * signals either.
	 */
	for (int number = 1; number <= SIGRTMAX; number += 1)
		signal(number, SIG_DFL);
	self->signals =
		signalfd(-1, SIGNAL_SET(SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGTSTP, CANCEL_SIGNAL),
	                 SFD_CLOEXEC | SFD_NONBLOCK);
	return self->signals >= 0;
}

static bool become_session_leader(struct supervisor *self, const struct endpoints *ends)
{
	setsid();
	if (ends->slave < 0)
		return true;
	self->terminal = duplicate_above_stderr(ends->slave);
	return self->terminal >= 0 && ioctl(self->terminal, TIOCSCTTY, 0) == 0;
}

/*
 * Becomes a subreaper. An emulator for another architecture (qemu-user) rejects the prctl(2) call, which is
 * tolerated. A process that has daemonized may then survive the loss of the runner.
 */
static bool become_subreaper(void)
{
	return prctl(PR_SET_CHILD_SUBREAPER, 1) == 0 || errno == EINVAL;
}

/*
 * Closes the descriptors that are not in `retained`, but spares the caller's, which are not close-on-exec. A
 * local runner has only one job, so its own descriptors have low numbers.
 */
static void close_runner_descriptors(const int *retained, size_t count)
{
	for (int each = 0; each < retained[0] + FD_SETSIZE; each += 1) {
		bool is_needed = fcntl(each, F_GETFD) != FD_CLOEXEC;
		for (size_t i = 0; i < count; i += 1)
			is_needed |= retained[i] == each;
		if (!is_needed)
			close(each);
	}
}

/*
 * Turns the newly forked process into a supervisor. First closes the descriptors that the process has inherited
 * from the runner, such as the streams and supervisor sockets of other jobs.
 */
static bool become_supervisor(struct supervisor *self, const struct endpoints *ends)
{
	int retained[2 + COMMAND_ENDS_MAX] = {self->supervisor_socket, ends->slave};
	memcpy(retained + 2, ends->command, sizeof ends->command);
	if (self->command->is_local)
		close_runner_descriptors(retained, sizeof retained / sizeof retained[0]);
	else
		close_descriptors_except(retained, sizeof retained / sizeof retained[0]);
	if (!open_missing_standard_descriptors())
		return false;
	mark_null_outputs();
	return open_signalfd(self) && become_session_leader(self, ends) && become_subreaper();
}

/* Replaces the command's input pipe with the caller's regular file, if possible. Returns false on an error. */
static bool attach_input_file(struct supervisor *self, const struct endpoints *ends)
{
	const struct command *command = self->command;
	if (!command->has_input_file)
		return true;
	/*
	 * If the export policy refuses the file, the user need not be told, because the command still gets the
	 * data. But a handle for writing must belong to the command, so that a lost write fails it.
	 */
	bool is_anonymous =
		command->namespace_pid != 0 && (command->input_file.flags & O_ACCMODE) == O_RDONLY;
	if (is_anonymous)
		unregister_command();
	self->input_file = open_input_file(command, &self->input_method);
	if (is_anonymous && !register_command(command->command_id))
		return false;
	return self->input_file < 0 || dup3(self->input_file, ends->command[STDIN_FILENO], O_CLOEXEC) >= 0;
}

/*
 * Creates the command's process with vfork(2), which copies no memory but suspends the supervisor until the
 * exec. The supervisor cannot read its socket meanwhile, so the child checks whether the job has been canceled
 * (launch.c). If the runner is lost while execve(2) hangs on a network filesystem, the program may run briefly
 * before it is killed.
 *
 * A directory check (directory-check.h) uses fork(2) instead, because the check never execs and may print more
 * than a pipe holds.
 */
static bool spawn_command(struct supervisor *self, struct endpoints *ends)
{
	const struct command *command = self->command;
	pid_t supervisor = getpid();
	char **saved_environment = environ;
	struct arena arena = {0};
	int exec_pipe[2];
	if (pipe2(exec_pipe, O_CLOEXEC) < 0)
		return false;
	/* The child shares `environ`, and may replace it. */
	environ = make_environment(command, &arena);
	self->sample_at_ms = getenv("DSH_JOB_ID") != NULL ? now_ms() + USAGE_INTERVAL_MS : NEVER;
	self->tree.command_pid = command->is_directory_check ? fork() : vfork();
	if (self->tree.command_pid == 0)
		launch(command, ends, self->supervisor_socket, exec_pipe[1], supervisor);
	arena_free(&arena);
	environ = saved_environment;
	if (self->tree.command_pid < 0)
		return false;
	if (self->coherence != NULL)
		coherence_check_start_tracking(self->coherence);
	/*
	 * The child calls setpgid too, because the group must exist whether the parent or the child runs first.
	 */
	setpgid(self->tree.command_pid, self->tree.command_pid);
	self->exec_pipe = exec_pipe[0];
	close(exec_pipe[1]);
	record_outputs(&self->leftovers.outputs, command, ends);
	endpoints_close_command_side(ends);
	release_caller_descriptors(command);
	return true;
}

_Noreturn static void fail_to_spawn(struct supervisor *self, const struct command *command)
{
	struct failure failure;
	failure_set(&failure, FAILURE_SPAWN_FAILED, "%s: %s", command->arguments[0], strerror(errno));
	report_failure(self, &failure);
	_exit(0);
}

static int64_t next_deadline_ms(const struct supervisor *self)
{
	int64_t due_ms = self->pending_exit_type != 0 ? worker_due_ms(&self->coherence->worker) : NEVER;
	if (!self->is_session_priority_set)
		due_ms = now_ms() + AUTOGROUP_RETRY_MS;
	if (self->delayed_exit_type != 0)
		due_ms = now_ms() + EXIT_RETRY_MS;
	if (self->leftovers.is_waiting && !self->tree.is_terminating)
		due_ms = MIN(due_ms, next_leftover_check_ms(self));
	int64_t tree_due_ms = self->tree.is_terminating ? now_ms() + TERMINATION_POLL_MS : self->deadline_ms;
	return MIN(due_ms, MIN(tree_due_ms, self->sample_at_ms));
}

/*
 * Returns true if the coherence barrier applies. Forwarded files need no barrier, because the file server
 * invalidates stale cache entries.
 */
static bool should_run_coherence_barrier(const struct command *command)
{
	if (!command->has_coherence_ms && !command->has_coherence_on_network_ms)
		return false;
	enum mount_kind mount = mount_kind_of_path(command->directory);
	return mount != MOUNT_FORWARDED && (command->has_coherence_ms || mount != MOUNT_LOCAL);
}

/*
 * Waits until the command would see all local changes that preceded it. The invalidations were sent before START,
 * so they have usually been processed. Returns false and sets `failure` if the remote filesystem is gone.
 */
static bool wait_for_sync_point(const struct supervisor *self, struct failure *failure)
{
	const struct command *command = self->command;
	for (long pause_us = SYNC_PAUSE_US_MIN;
	     command->sync_point != 0 && !is_sync_point_reached(command->sync_point);
	     pause_us *= pause_us < SYNC_PAUSE_US_MAX ? 2 : 1) {
		nanosleep(&(struct timespec){.tv_nsec = pause_us * 1000}, NULL);
		if (!may_start_command(self->supervisor_socket))
			_exit(0);
		if (!is_remote_filesystem_alive(command)) {
			failure_set(failure, FAILURE_NO_DIRECTORY, "the remote filesystem has stopped");
			return false;
		}
	}
	return true;
}

/* Runs one command. Returns only if the supervisor can be reused. */
static void run_command(struct supervisor *self, struct endpoints *ends)
{
	const struct command *command = self->command;
	struct failure failure;
	self->tree = (struct process_tree){.has_own_group = true, .grace_ms = command->grace_ms};
	if (!acquire_locks(command, &failure) || !join_namespace(command, &failure) ||
	    !wait_for_sync_point(self, &failure) ||
	    (should_run_coherence_barrier(command) && !wait_for_coherence(self, &failure))) {
		report_failure(self, &failure);
		_exit(0);
	}
	if (!attach_input_file(self, ends) || !spawn_command(self, ends))
		fail_to_spawn(self, command);
	while (!self->is_reusable) {
		struct pollfd watched[] = {
			[EXEC_PIPE] = {.fd = self->exec_pipe, .events = POLLIN},
			[SUPERVISOR_SOCKET] = {.fd = self->supervisor_socket, .events = POLLIN},
			[SIGNALS] = {.fd = self->signals, .events = POLLIN},
			[COHERENCE] = {.fd = self->pending_exit_type != 0
		                                     ? self->coherence->worker.done_eventfd
		                                     : -1,
		                       .events = POLLIN},
		};
		self->is_session_priority_set =
			self->is_session_priority_set || lower_session_priority(command->min_nice);
		if (poll(watched, WATCHED_COUNT, ms_until(next_deadline_ms(self))) < 0)
			continue;
		if (watched[EXEC_PIPE].revents)
			report_start(self);
		/*
		 * Read the supervisor socket before the signals. If the runner has exited, the terminal hangs
		 * up too, and that SIGHUP must not give the command a chance to clean up.
		 */
		if (watched[SUPERVISOR_SOCKET].revents)
			on_runner_message(self);
		if (watched[SIGNALS].revents)
			on_signals(self);
		update_process_tree(self);
		if (self->pending_exit_type != 0)
			poll_pending_exit(self);
		if (self->delayed_exit_type != 0)
			send_exit(self, self->delayed_exit_type);
		if (now_ms() >= self->sample_at_ms)
			report_usage(self);
	}
}

/* Waits for the next command, and exits if none arrives. */
static void receive_next_command(const struct supervisor *self, struct command *command,
                                 struct endpoints *ends)
{
	static uint8_t start_payload[MESSAGE_START_BYTES_MAX];
	int streams[COMMAND_ENDS_MAX], next = 0;
	size_t length = supervisor_socket_receive_command(self->supervisor_socket, start_payload, streams);
	/* Decoding should succeed, because the runner has already decoded the same START. */
	if (length == 0 || command_decode(start_payload, length, command) != NULL)
		_exit(0);
	*ends = (struct endpoints){.slave = -1};
	memset(ends->command, -1, sizeof ends->command);
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		if (((command->closed | command->null_devices) >> stream & 1) == 0)
			ends->command[stream] = streams[next++];
	for (size_t i = 0; i < command->inherited_count; i += 1)
		if (command->inherited[i].directions != 0)
			ends->command[STREAM_COUNT + i] = streams[next++];
}

_Noreturn void supervise(const struct command *command, struct endpoints *ends, int supervisor_socket)
{
	struct supervisor self = {.command = command, .supervisor_socket = supervisor_socket, .terminal = -1};
	struct command current = *command;
	if (!become_supervisor(&self, ends))
		fail_to_spawn(&self, command);
	for (;;) {
		self = (struct supervisor){
			.command = &current,
			.supervisor_socket = supervisor_socket,
			.exec_pipe = -1,
			.input_file = -1,
			.signals = self.signals,
			.terminal = self.terminal,
			.is_session_priority_set = self.is_session_priority_set,
			.deadline_ms = NEVER,
		};
		run_command(&self, ends);
		command_free(&current);
		receive_next_command(&self, &current, ends);
		current.min_nice = command->min_nice;
	}
}
