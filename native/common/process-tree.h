/*
 * The processes of a command, and the termination sequence that ends them: signal them in turn (sigterm-order.h),
 * and kill those that remain after the grace period. The command's parent runs it, which is the client for a plain
 * local command and otherwise the supervisor. It must be a subreaper, and must block SIGCHLD.
 */
#ifndef DSH_PROCESS_TREE_H
#define DSH_PROCESS_TREE_H

#include "descendants.h"
#include "sigterm-order.h"
#include "usage.h"

/* A command and its descendants. */
struct process_tree {
	pid_t command_pid;
	/* Whether the command leads a process group. */
	bool has_own_group;
	uint64_t grace_ms;
	/* The descendants that are not part of the tree. */
	struct descendant_filter filter;
	/* Whether the command has been reaped, its wait(2) status, and whether no other child remains either. */
	bool has_exited, is_childless;
	int status;
	struct usage usage;
	/* The signals that have been forwarded, with signal 1 in bit 0. */
	uint64_t forwarded_signals;
	/* The latest signal that a whole group is known to have received. Its handlers may be saving state. */
	struct delivery {
		int signal;
		/* A process group, or ALL_GROUPS. */
		pid_t group;
		int64_t expiry_ms;
	} delivered;
	bool is_terminating, has_shown_notice;
	int64_t termination_start_ms;
	struct sigterm_order order;
};

enum {
	/* The value that stands for the whole tree in place of a process group. */
	ALL_GROUPS = -1,
	/* How often to call continue_termination. Only a child's exit raises SIGCHLD. */
	TERMINATION_POLL_MS = 100,
};

/* Reaps children. If the command has stopped or continued, returns early with that status, and otherwise 0. */
int reap_children(struct process_tree *tree);
/*
 * Passes on a signal for the command. CANCEL_SIGNAL begins the termination sequence instead, and after its notice,
 * ^C ends the grace period. `reached_group` is the process group that has already received the signal, or 0.
 */
void forward_to_tree(struct process_tree *tree, int number, pid_t reached_group);
/*
 * Passes on a signal as forward_to_tree does, but to a whole process group. 0 stands for the one that the
 * command leads.
 */
void forward_to_group(struct process_tree *tree, int number, pid_t group);
/* Returns whether the command has died of a forwarded signal, or has exited after a forwarded SIGTERM. */
bool has_exited_on_request(const struct process_tree *tree);
/* Starts the grace period, and sends the first signals. Idempotent. */
void begin_termination(struct process_tree *tree);
/* Returns whether the command and all other processes of the tree have exited. */
bool is_tree_empty(const struct process_tree *tree);
/*
 * Sends the signals that have become due, and returns true while processes remain. Sets `notice` to a line for the
 * user the first time that leftover processes cause a noticeable wait, and otherwise to NULL.
 */
bool continue_termination(struct process_tree *tree, const char **notice);
/* Stops the descendants of `root`, so that none can fork and escape, and then sends them SIGKILL. */
void kill_descendants(pid_t root, struct descendant_filter filter);
/* Sends SIGKILL to the tree, repeatedly, until it is empty or two seconds have passed. */
void kill_tree(struct process_tree *tree);

#endif
