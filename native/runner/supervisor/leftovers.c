/* Waits for, signals and terminates the processes that outlive a command. */
#include "leftovers.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "constants.generated.h"
#include "supervisor-reports.h"

enum {
	/*
	 * The time after which a wait is explained. No leftover is terminated sooner, because it may yet call
	 * setsid(2).
	 */
	NOTICE_DELAY_MS = 1000,
	/* The time that leftovers get to call setsid(2) if `leftover_wait_ms` is shorter. */
	WAIT_MS_MIN = 100,
	/* The longest interval between two scans of the processes. No event reports a closed descriptor. */
	CHECK_INTERVAL_MS_MAX = 1000,
	NAMED_PROCESSES_MAX = 5,
	NAMES_BYTES = 256,
};

enum selection { ALL_LEFTOVERS, AWAITED_LEFTOVERS };

void begin_leftover_wait(struct supervisor *self)
{
	if (self->tree.is_childless)
		return;
	self->leftovers.is_waiting = true;
	self->leftovers.start_ms = now_ms();
	/* The leftovers may ignore ^C and ^Z, so take the terminal's signals, as a shell would. */
	if (self->terminal >= 0)
		tcsetpgrp(self->terminal, getpgrp());
	send_to_runner(self, MESSAGE_WAITING, 0);
}

static bool is_awaited(const struct supervisor *self, pid_t pid)
{
	if (self->terminal >= 0 && getpgid(pid) != self->tree.command_pid)
		return false;
	return holds_output(&self->leftovers.outputs, pid);
}

/* Lists the processes of the session, including zombies. The caller frees `pids`. */
static struct descendants list_session(const struct supervisor *self)
{
	struct descendants list = {0};
	if (!self->tree.is_childless)
		list_descendants(&list, getpid(), &(struct descendant_filter){.session = getpid()});
	return list;
}

static bool is_leftover(const struct supervisor *self, pid_t pid, enum selection selection)
{
	return (selection == ALL_LEFTOVERS || is_awaited(self, pid)) && !read_process_status(pid).is_zombie;
}

/*
 * Returns false if the selection is certain to be empty. A scan misses the child of a process that exits meanwhile,
 * so it counts only if a second scan agrees, and no child waits to be reaped.
 */
static bool may_have_leftovers(const struct supervisor *self, enum selection selection)
{
	siginfo_t exited = {0};
	struct descendants first = list_session(self);
	bool is_found = false;
	for (size_t i = 0; !is_found && i < first.count; i += 1)
		is_found = is_leftover(self, first.pids[i], selection);
	struct descendants second = is_found ? (struct descendants){0} : list_session(self);
	for (size_t i = 0; !is_found && i < second.count; i += 1)
		is_found = !contains_pid(&first, second.pids[i]);
	free(first.pids);
	free(second.pids);
	return is_found ||
	       (waitid(P_ALL, 0, &exited, WEXITED | WNOHANG | WNOWAIT) == 0 && exited.si_pid != 0);
}

/* Lists the selected leftovers. The caller frees `pids`. */
static struct descendants list_leftovers(const struct supervisor *self, enum selection selection)
{
	struct descendants list = list_session(self);
	size_t count = 0;
	for (size_t i = 0; i < list.count; i += 1)
		if (is_leftover(self, list.pids[i], selection))
			list.pids[count++] = list.pids[i];
	list.count = count;
	return list;
}

static bool is_output_held(const struct supervisor *self)
{
	struct descendants list = list_leftovers(self, AWAITED_LEFTOVERS);
	free(list.pids);
	return list.count > 0;
}

/* Formats the result of list_leftovers as `sort (41), xz (42)`. Returns false if there are none. */
static bool name_leftovers(const struct supervisor *self, enum selection selection, char names[NAMES_BYTES])
{
	struct descendants list = list_leftovers(self, selection);
	size_t length = 0;
	for (size_t i = 0; i < MIN(list.count, NAMED_PROCESSES_MAX); i += 1)
		length +=
			(size_t)snprintf(names + length, NAMES_BYTES - length, "%s%s (%d)", i > 0 ? ", " : "",
		                         read_process_status(list.pids[i]).name, list.pids[i]);
	if (list.count > NAMED_PROCESSES_MAX)
		snprintf(names + length, NAMES_BYTES - length, " and %zu more",
		         list.count - NAMED_PROCESSES_MAX);
	free(list.pids);
	return list.count > 0;
}

/* Returns when the leftovers are terminated at the latest, or NEVER. */
static int64_t get_deadline_ms(const struct supervisor *self)
{
	const struct command *command = self->command;
	return command->has_leftover_wait_ms
	               ? self->leftovers.start_ms + MAX(command->leftover_wait_ms, WAIT_MS_MIN)
	               : NEVER;
}

/* Returns the signal that has recently asked all processes of `group` to stop, or 0. */
static int find_recent_signal(const struct process_tree *tree, pid_t group)
{
	const struct delivery *delivered = &tree->delivered;
	return delivered->group == group && now_ms() < delivered->expiry_ms ? delivered->signal : 0;
}

/* Tells the user why the job continues. */
static void explain_wait(struct supervisor *self)
{
	char limit[32] = "", names[NAMES_BYTES], text[2 * NAMES_BYTES];
	if (!name_leftovers(self, AWAITED_LEFTOVERS, names))
		return;
	self->leftovers.has_shown_notice = true;
	/* This excludes a wait without a limit, and one that the time limit ends first. */
	if (get_deadline_ms(self) < self->deadline_ms)
		snprintf(limit, sizeof limit, " up to %g s", (double)self->command->leftover_wait_ms / 1000);
	snprintf(text, sizeof text,
	         "waiting%s for background processes that still hold the command's output: %s", limit, names);
	send_notice(self, text);
}

/* Hands the terminal back if the kernel has stopped an awaited process for using it. */
static void resume_terminal_users(const struct supervisor *self)
{
	if (self->terminal < 0 || self->leftovers.is_stopped || tcgetpgrp(self->terminal) != getpgrp())
		return;
	struct descendants list = list_leftovers(self, AWAITED_LEFTOVERS);
	bool is_stopped = false;
	for (size_t i = 0; i < list.count; i += 1)
		is_stopped |= read_process_status(list.pids[i]).is_stopped;
	free(list.pids);
	if (is_stopped && tcsetpgrp(self->terminal, self->tree.command_pid) == 0)
		kill(-self->tree.command_pid, SIGCONT);
}

/* Explains a wait that has become noticeable, or ends it if the command has exited in response to ^C. */
static void handle_long_wait(struct supervisor *self)
{
	int interrupt = find_recent_signal(&self->tree, self->tree.command_pid);
	if (interrupt != 0)
		signal_leftovers(self, interrupt);
	else
		explain_wait(self);
}

bool continue_leftover_wait(struct supervisor *self)
{
	bool is_early = now_ms() < self->leftovers.start_ms + NOTICE_DELAY_MS;
	bool has_time = now_ms() < get_deadline_ms(self);
	if (has_time && may_have_leftovers(self, AWAITED_LEFTOVERS)) {
		resume_terminal_users(self);
		if (!is_early && !self->leftovers.has_shown_notice)
			handle_long_wait(self);
		return !self->tree.is_terminating;
	}
	/* The leftovers have not finished their work if the end of the login session has killed them. */
	if (find_recent_signal(&self->tree, ALL_GROUPS) != 0)
		signal_leftovers(self, SIGTERM);
	if (!self->command->has_leftover_wait_ms || self->tree.is_terminating ||
	    !may_have_leftovers(self, ALL_LEFTOVERS))
		return false;
	if (has_time && is_early)
		return true;
	if (self->command->needs_whole_output && self->tree.status == 0 && is_output_held(self))
		self->tree.status = W_EXITCODE(EXIT_INCOHERENT, 0);
	terminate_leftovers(self, "; " LEFTOVERS_ADVICE);
	return false;
}

int64_t next_leftover_check_ms(const struct supervisor *self)
{
	int64_t interval_ms = MIN(1 + (now_ms() - self->leftovers.start_ms) / 8, CHECK_INTERVAL_MS_MAX);
	return MIN(now_ms() + interval_ms, get_deadline_ms(self));
}

/* Stops or continues the leftovers. The client stops only once it hears that its command has. */
static void apply_job_control(struct supervisor *self, int number)
{
	self->leftovers.is_stopped = number == SIGTSTP;
	struct descendants list = list_leftovers(self, ALL_LEFTOVERS);
	for (size_t i = 0; i < list.count; i += 1)
		kill(list.pids[i], number);
	free(list.pids);
	if (number == SIGTSTP)
		send_to_runner(self, MESSAGE_STOPPED, SIGTSTP);
	else
		send_to_runner(self, MESSAGE_FRAME, FRAME_CONTINUED);
}

void signal_leftovers(struct supervisor *self, int number)
{
	struct process_tree *tree = &self->tree;
	if (number == SIGTSTP || number == SIGCONT)
		apply_job_control(self, number);
	if (number == CANCEL_SIGNAL)
		number = SIGTERM;
	if (number != SIGINT && number != SIGQUIT && number != SIGTERM && number != SIGHUP)
		return;
	if (!WIFSIGNALED(tree->status))
		tree->status = W_EXITCODE(0, number);
	tree->filter.session = 0;
	forward_to_tree(tree, number, 0);
	begin_termination(tree);
}

void terminate_leftovers(struct supervisor *self, const char *advice)
{
	char names[NAMES_BYTES], text[2 * NAMES_BYTES];
	if (name_leftovers(self, ALL_LEFTOVERS, names)) {
		snprintf(text, sizeof text, LEFTOVERS_MESSAGE ": %s%s", names, advice);
		send_error(self, text);
	}
	self->tree.filter.session = getpid();
	begin_termination(&self->tree);
}
