/* Reaps, signals and terminates a command's processes. */
#include "process-tree.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "command-registry.h"
#include "frame.h"
#include "signal-set.h"

enum {
	/*
	 * The delay before the notice that ^C ends the grace period. A signal that repeats sooner is not a
	 * second ^C: timeout(1) and npm send theirs twice.
	 */
	NOTICE_DELAY_MS = 300,
	/* How long kill_tree keeps trying. The tree may contain another user's processes, which cannot be killed. */
	KILL_TIMEOUT_MS = 2000,
	/*
	 * The most scans in kill_descendants. If the tree still grows after that, the processes found so far
	 * are killed.
	 */
	SCANS_MAX = 30,
};

int reap_children(struct process_tree *tree)
{
	int status;
	pid_t pid;
	struct rusage usage;
	while ((pid = wait4(-1, &status, WNOHANG | WUNTRACED | WCONTINUED, &usage)) > 0) {
		bool has_exited = WIFEXITED(status) || WIFSIGNALED(status);
		if (has_exited && !contains_pid(&tree->filter.excluded, pid))
			usage_add(&tree->usage, &usage);
		if (pid != tree->command_pid || tree->has_exited)
			continue;
		if (!has_exited)
			return status;
		tree->has_exited = true;
		tree->status = status;
	}
	tree->is_childless = pid < 0 && errno == ECHILD;
	return 0;
}

void forward_to_group(struct process_tree *tree, int number, pid_t group)
{
	/* Once the command has been reaped, the kernel may give its PID to an unrelated process. */
	if (group == 0 && !tree->has_exited)
		group = tree->command_pid;
	if (group != 0)
		kill(-group, number);
	forward_to_tree(tree, number, group);
}

void forward_to_tree(struct process_tree *tree, int number, pid_t reached_group)
{
	bool is_interrupt = number == SIGINT || number == SIGQUIT;
	if (is_interrupt && tree->has_shown_notice)
		tree->grace_ms = 0;
	if (number == CANCEL_SIGNAL) {
		begin_termination(tree);
		return;
	}
	tree->forwarded_signals |= signal_bit(number);
	if (reached_group == 0 && !tree->has_exited)
		kill(tree->command_pid, number);
	if (reached_group != 0 && (is_interrupt || number == SIGTERM || number == SIGHUP))
		tree->delivered =
			(struct delivery){number, reached_group, now_ms() + (int64_t)tree->grace_ms};
}

bool has_exited_on_request(const struct process_tree *tree)
{
	int number = WIFSIGNALED(tree->status) ? WTERMSIG(tree->status) : SIGTERM;
	return tree->has_exited && (tree->forwarded_signals & signal_bit(number)) != 0;
}

/* Returns whether a process may be handling an earlier signal, which another one would interrupt. */
static bool was_told_to_stop(const struct process_tree *tree, pid_t pid)
{
	const struct delivery *delivered = &tree->delivered;
	if (now_ms() >= delivered->expiry_ms || (!tree->has_exited && delivered->group != ALL_GROUPS) ||
	    (delivered->group != ALL_GROUPS && delivered->group != getpgid(pid)))
		return false;
	/* A shell's background jobs ignore both keyboard signals. A handler may ignore its own while it runs. */
	uint64_t mask =
		signal_bit(delivered->signal) | (delivered->signal == SIGINT ? signal_bit(SIGQUIT) : 0);
	return (read_process_status(pid).ignored & mask) != mask;
}

/*
 * Lists the processes of the tree. Skips the scan if it can, because /proc is slow to read. The caller frees
 * `pids`.
 */
static struct descendants list_members(const struct process_tree *tree)
{
	struct descendants list = {0};
	if (!tree->is_childless)
		list_descendants(&list, getpid(), &tree->filter);
	/* The scan misses a command that has the name of one of dsh's services, or that /proc hides. */
	if (!tree->has_exited && !contains_pid(&list, tree->command_pid))
		append_pid(&list, tree->command_pid);
	return list;
}

static void scan_members(struct process_tree *tree)
{
	struct descendants list = list_members(tree);
	update_members(&tree->order, &list);
	free(list.pids);
}

void begin_termination(struct process_tree *tree)
{
	struct sigterm_order *order = &tree->order;
	if (tree->is_terminating)
		return;
	tree->is_terminating = true;
	tree->termination_start_ms = now_ms();
	/* One scan can miss a process, which would later look as if a handler had started it. */
	scan_members(tree);
	scan_members(tree);
	for (size_t i = 0; i < order->known_count; i += 1)
		if (was_told_to_stop(tree, order->members[i].pid))
			mark_as_stopping(order, &order->members[i]);
	send_due_sigterms(order, tree->termination_start_ms, tree->grace_ms);
}

bool is_tree_empty(const struct process_tree *tree)
{
	if (!tree->has_exited)
		return false;
	struct descendants list = list_members(tree);
	free(list.pids);
	return list.count == 0;
}

bool continue_termination(struct process_tree *tree, const char **notice)
{
	static char text[192];
	uint64_t waited_ms = (uint64_t)(now_ms() - tree->termination_start_ms);
	*notice = NULL;
	scan_members(tree);
	if (tree->has_exited && tree->order.count == 0)
		return false;
	if (waited_ms >= tree->grace_ms) {
		kill_tree(tree);
		return false;
	}
	send_due_sigterms(&tree->order, tree->termination_start_ms, tree->grace_ms);
	if (tree->has_exited && !tree->has_shown_notice && waited_ms >= NOTICE_DELAY_MS) {
		snprintf(text, sizeof text,
		         "waiting up to %g s for the command's remaining processes to exit; "
		         "to kill them, press Ctrl-C or run dshctl kill -s KILL JOB",
		         (double)tree->grace_ms / 1000);
		tree->has_shown_notice = true;
		*notice = text;
	}
	return true;
}

/*
 * Stops the descendants, and then kills them. Each scan of /proc sends SIGSTOP to the processes that it
 * finds. Scanning continues until two consecutive scans find the same number of processes, which means that
 * all were stopped before the second scan. A process that is about to stop cannot fork, because the kernel
 * restarts a fork if a signal is pending.
 */
void kill_descendants(pid_t root, struct descendant_filter filter)
{
	size_t previous_count = 0;
	filter.sends_sigstop = true;
	for (int scan = 1;; scan += 1) {
		struct descendants list;
		list_descendants(&list, root, &filter);
		bool is_complete = list.count == previous_count || scan == SCANS_MAX;
		previous_count = list.count;
		for (size_t i = 0; is_complete && i < list.count; i += 1)
			kill(list.pids[i], SIGKILL);
		free(list.pids);
		if (is_complete)
			return;
	}
}

void kill_tree(struct process_tree *tree)
{
	flag_command(COMMAND_CANCELED);
	if (!tree->has_exited)
		kill(tree->has_own_group ? -tree->command_pid : tree->command_pid, SIGKILL);
	for (int64_t deadline_ms = now_ms() + KILL_TIMEOUT_MS;
	     !is_tree_empty(tree) && now_ms() < deadline_ms;) {
		kill_descendants(getpid(), tree->filter);
		sigtimedwait(SIGNAL_SET(SIGCHLD), NULL,
		             &(struct timespec){.tv_nsec = TERMINATION_POLL_MS * 1000000L});
		while (reap_children(tree) != 0)
			continue;
	}
	if (!tree->has_exited)
		tree->status = SIGKILL;
}
