/*
 * The supervisor makes sure that no process of a job outlives its lease. The rules:
 *
 * - The command leads a process group in the supervisor's session, but not the session itself. As
 *   the session's leader it would have no parent in the session. The kernel would then call its
 *   group orphaned, and ^Z could not stop it. Only a shell's jobs stop, and the supervisor is the
 *   shell here.
 * - While the job is live, all processes that it started are below the supervisor, their subreaper.
 *   That includes daemons with a session of their own.
 * - If the lease is lost, all of them get SIGKILL at once, because another node may already run the
 *   same command again. A compiler with time to clean up would remove the output file of that
 *   second run. ABANDON and the time limit send SIGTERM first, and SIGKILL after a grace period.
 * - A command that has ended may have left processes behind. The job is live until its output has
 *   been relayed; the outcome waits for nothing else. Then the processes left in the supervisor's
 *   session get SIGTERM, and SIGKILL a second later. On the user's own machine, the user would see
 *   them; on another machine, nobody knows of them.
 * - A daemon has created a session of its own, and goes on after the job. setsid(1) creates one for
 *   any command.
 * - If the command has left nothing behind, not even a daemon, the supervisor takes the next one. That saves
 *   creating a process, which costs more than all else on the way of a short command.
 * - If the supervisor itself is killed, the command dies with it (PR_SET_PDEATHSIG), and the runner
 *   kills the rest of the session. Only a process in another session escapes that.
 */
#include "supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "clock.h"
#include "command.h"
#include "descriptors.h"
#include "priority.h"
#include "launch.h"
#include "mount-kind.h"
#include "join-namespace.h"

enum { ABANDON_GRACE_MS = 1000 };

/* What it waits for. */
enum { REPORT, LEASE, SIGNALS, FILES, WATCHED };

static void on_signals(struct supervisor *self)
{
	struct signalfd_siginfo information;
	while (read(self->signals, &information, sizeof information) == sizeof information) {
		/* The terminal is gone. The kernel tells only the session's leader, so pass it on. */
		if (information.ssi_signo == SIGHUP && !self->is_reaped) {
			kill(-self->command, SIGHUP);
			kill(-self->command, SIGCONT);
		}
	}
	note_children(self);
}

static void send_signal(const struct supervisor *self, int signal, pid_t group)
{
	if (!self->is_reaped)
		kill(group > 1 ? -group : -self->command, signal);
}

static void on_lease(struct supervisor *self)
{
	struct lease_message message;
	switch (lease_receive(self->lease, &message)) {
	case LEASE_SILENT:
		return;
	case LEASE_GONE:
		kill_everything(self);
		_exit(0);
	case LEASE_MESSAGE:
		break;
	}
	if (message.word == LEASE_SIGNAL) {
		send_signal(self, message.value, message.target);
	} else if (message.word == LEASE_ABANDON) {
		self->is_abandoned = true;
		begin_ending(self, ABANDON_GRACE_MS);
	} else if (message.word == LEASE_RELEASE) {
		end_leftovers(self);
		_exit(0);
	}
}

static bool open_signals(struct supervisor *self)
{
	sigset_t all;
	sigset_t wanted;
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	/*
	 * The runner ignores SIGCHLD, so that the kernel reaps its supervisors. Here, that would
	 * hide how a command ended. And a command must not inherit what the runner ignores.
	 */
	for (int number = 1; number <= SIGRTMAX; number += 1)
		signal(number, SIG_DFL);
	sigemptyset(&wanted);
	sigaddset(&wanted, SIGCHLD);
	sigaddset(&wanted, SIGHUP);
	self->signals = signalfd(-1, &wanted, SFD_CLOEXEC | SFD_NONBLOCK);
	return self->signals >= 0;
}

static bool lead_session(struct supervisor *self, const struct endpoints *ends)
{
	setsid();
	if (ends->slave < 0)
		return true;
	self->terminal = fcntl(ends->slave, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	return self->terminal >= 0 && ioctl(self->terminal, TIOCSCTTY, 0) == 0;
}

/*
 * An emulator of another kind of machine (qemu-user) refuses it. Then a daemon that the command starts
 * may outlive a lost lease.
 */
static bool adopt_orphans(void)
{
	return prctl(PR_SET_CHILD_SUBREAPER, 1) == 0 || errno == EINVAL;
}

/* Keeps only its own descriptors. The others are streams and leases of other jobs. */
static bool become_supervisor(struct supervisor *self, const struct endpoints *ends)
{
	const int *streams = ends->command;
	int kept[] = {self->lease, ends->slave, streams[0], streams[1], streams[2]};
	close_descriptors_except(kept, sizeof kept / sizeof kept[0]);
	return fill_standard_descriptors() && open_signals(self) && lead_session(self, ends) &&
	       adopt_orphans();
}

/*
 * Creates the command's process by vfork(2), which copies no memory: the supervisor sleeps until that process has
 * become the program. So that process looks itself whether the lease still holds (launch.c). If execve(2) hangs after
 * that, on a file server, and the lease is lost meanwhile, the program may run for a moment before it is killed. Only
 * a search goes on in that process, and may print more than a pipe holds.
 */
static bool create_command(struct supervisor *self, struct endpoints *ends)
{
	const struct command *command = self->started;
	pid_t supervisor = getpid();
	char **own = environ;
	int report[2];
	if (pipe2(report, O_CLOEXEC) < 0)
		return false;
	environ = make_environment(command);
	self->command = command->is_search ? fork() : vfork();
	if (self->command == 0)
		launch(command, ends, self->lease, report[1], supervisor);
	free_environment(environ, command);
	environ = own;
	if (self->command < 0)
		return false;
	if (self->files != NULL)
		file_check_observe(self->files);
	/* Parent and child both do this, because either may be the first to need it. */
	setpgid(self->command, self->command);
	self->report = report[0];
	close(report[1]);
	endpoints_close_command(ends);
	return true;
}

_Noreturn static void give_up(struct supervisor *self, const struct command *command)
{
	struct failure failure;
	failure_set(&failure, FAILURE_SPAWN_FAILED, "%s: %s", command->arguments[0], strerror(errno));
	tell_failure(self, &failure);
	_exit(0);
}

static int64_t next_deadline_ms(const struct supervisor *self)
{
	int64_t due_ms = self->end_word != 0 ? worker_due_ms(&self->files->worker) : NEVER;
	if (!self->is_lowered)
		due_ms = now_ms() + LOWER_SESSION_MS;
	return due_ms < self->deadline_ms ? due_ms : self->deadline_ms;
}

/* Where files travel, the caller's machine says when they change. */
static bool has_shared_files(const struct command *command)
{
	if (!command->is_coherent && !command->is_coherent_on_network)
		return false;
	enum mount_kind mount = mount_kind_of(command->directory);
	return mount != MOUNT_TRAVELLING && (command->is_coherent || mount != MOUNT_LOCAL);
}

/* Returns when the supervisor is free. */
static void run(struct supervisor *self, struct endpoints *ends)
{
	const struct command *command = self->started;
	struct failure failure;
	if (!hold_gpus(command, &failure) || !join_view(command, &failure) ||
	    (has_shared_files(command) && !await_files(self, &failure))) {
		tell_failure(self, &failure);
		_exit(0);
	}
	if (!create_command(self, ends))
		give_up(self, command);
	while (!self->is_free) {
		struct pollfd watched[] = {
			[REPORT] = {.fd = self->report, .events = POLLIN},
			[LEASE] = {.fd = self->lease, .events = POLLIN},
			[SIGNALS] = {.fd = self->signals, .events = POLLIN},
			[FILES] = {.fd = self->end_word != 0 ? self->files->worker.done : -1,
		                   .events = POLLIN},
		};
		self->is_lowered = self->is_lowered || lower_session(command->guest_nice);
		if (poll(watched, WATCHED, ms_until(next_deadline_ms(self))) < 0)
			continue;
		if (watched[REPORT].revents)
			settle_start(self);
		/*
		 * Read the lease before the signals. If the runner is gone, the terminal hangs up
		 * as well, and that SIGHUP must not let the command clean up.
		 */
		if (watched[LEASE].revents)
			on_lease(self);
		if (watched[SIGNALS].revents)
			on_signals(self);
		if (self->end_word != 0)
			tell_files(self);
		if (self->deadline_ms != NEVER && now_ms() >= self->deadline_ms)
			pass_deadline(self);
	}
}

/* Waits for the next command. */
static void take_over(const struct supervisor *self, struct command *command, struct endpoints *ends)
{
	static uint8_t start[HANDED_BYTES_MAX];
	int streams[STREAM_COUNT];
	size_t length = lease_take_over(self->lease, start, streams);
	/* The runner has read the same START. */
	if (length == 0 || command_decode(start, length, command) != NULL)
		_exit(0);
	*ends = (struct endpoints){.command = {-1, -1, -1}, .slave = -1};
	for (int stream = 0, next = 0; stream < STREAM_COUNT; stream += 1)
		if (((command->closed | command->null_devices) >> stream & 1) == 0)
			ends->command[stream] = streams[next++];
}

_Noreturn void supervise(const struct command *command, struct endpoints *ends, int lease)
{
	struct supervisor self = {.lease = lease, .terminal = -1};
	struct command own = *command;
	if (!become_supervisor(&self, ends))
		give_up(&self, command);
	for (;;) {
		self = (struct supervisor){
			.started = &own,
			.lease = lease,
			.report = -1,
			.signals = self.signals,
			.terminal = self.terminal,
			.is_lowered = self.is_lowered,
			.timeout_ms = own.timeout_ms,
			.deadline_ms = NEVER,
			/* This is reported if the command cannot even be killed and so never returns a status. */
			.status = SIGKILL,
		};
		run(&self, ends);
		command_free(&own);
		take_over(&self, &own, ends);
		own.guest_nice = command->guest_nice;
	}
}
