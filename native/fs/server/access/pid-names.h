/*
 * Keeps two machines from sharing a name such as /tmp/part.$$ unnoticed. Process IDs are unique only on one machine,
 * but all nodes use the caller's /tmp.
 *
 * A _PID name_ is a name in a temporary directory, at any depth, in which a whole run of digits is the ID of the
 * process that changes it or anything below it, or of an ancestor within its command. The command then _claims_ the
 * name for that ID, until the name is removed or the command ends. If a process with the same ID on another machine
 * uses it too, a remote command is fenced and fails:
 *
 * - Of two remote commands, it is the later one, before its change. Claims are in the ledger (runtime/ledger.h).
 * - If a local process came first, it is the remote command, before its change.
 * - If a local process comes second, its change cannot be prevented, and the owner of the claim fails.
 *
 * The file server marks the inodes in /tmp and /var/tmp with a hint. The node appends the IDs of
 * the requesting process and its ancestors to each change of those inodes, so other paths cost
 * nothing.
 *
 * PID namespaces would not solve the problem. They hide the node's processes from ps, kill and
 * nvidia-smi, send orphans to an init instead of the supervisor, and cannot confine the caller's
 * own IDs.
 */
#ifndef DSH_SERVER_PID_NAMES_H
#define DSH_SERVER_PID_NAMES_H

#include "server/commands/commands.h"
#include "server/protocol/decoder.h"

/* The claims of one file server, which serves one node. */
struct pid_names {
	pthread_mutex_t lock;
	/* Two descriptors for the ledger, because none sees its own entries. The second holds the ended claims. */
	int ledger;
	int history;
	/* Each struct claim by its key. */
	struct map claims;
	/* The number of claims that have ended with their command. */
	size_t ended_count;
};

/* Opens the ledger. Call it once, before any worker starts. */
void init_pid_names(struct pid_names *names);
/* Claims the PID names in a path that is about to change. Returns 0, or EBUSY after failing the command. */
int claim_pid_names(struct server *server, struct command *command, const char *path,
                    const struct process_lineage *lineage);
/* Ends the claims to the last name of `path`, if that name no longer exists. */
void release_removed_name(struct server *server, const char *path);
/* Returns false if record_foreign_change would do nothing, for any path. */
bool has_pid_names(struct server *server);
/* Handles a change of `path` that this server has not made. It may fail the owners of claims. */
void record_foreign_change(struct server *server, const char *path);
/* Ends the claims of a command that is no longer running. */
void release_pid_names(struct server *server, struct command *command);

#endif
