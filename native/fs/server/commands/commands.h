/*
 * The commands that run on the remote node. Each request names its command, so that an error or a delay reaches
 * only the command that caused it. A hostile node can forge that ID, so it must never grant access.
 *
 * Fencing: once dsh has reported a command as lost or killed, the user may write to its files or run it again. Its
 * requests may still be queued here or in the network, so they must no longer change anything.
 */
#ifndef DSH_SERVER_COMMANDS_H
#define DSH_SERVER_COMMANDS_H

#include <sys/types.h>

#include "journal.h"
#include "server/runtime/filesystem.h"
#include "wire/wire.h"

/* The number of a command's acknowledged writes that are waiting in one filesystem's queue (route.c). */
struct pending_writes {
	struct pending_writes *next;
	struct filesystem *fs;
	size_t count;
	/* The highest sequence number among those that have left the queue. */
	uint64_t completed_sequence;
};

/* A file to which a command's standard output or error is redirected. */
struct output_file {
	dev_t device;
	_Atomic uint64_t inode_number;
	/* The size at which the command's reads of it fail, or 0 until it reads the file (output-files.h). */
	_Atomic uint64_t limit_bytes;
	atomic_bool is_refused;
};

/* The refused paths that a command's user has been told about, as hashes. The policy's lock guards them. */
struct reported_refusals {
	uint64_t hashes[10];
	unsigned count;
};

/*
 * A command. The one with ID 0 stands for all processes that belong to none, such as daemons that
 * have outlived theirs.
 */
struct command {
	uint32_t id;
	/*
	 * The number of references. The command is freed when the agent has ended it, and no task or handle refers to
	 * it.
	 */
	atomic_uint reference_count;
	/* True until the agent ends the command. Never true for ID 0. */
	atomic_bool is_running;
	/* True once the agent has asked to end it, which may wait for its files to be closed. */
	atomic_bool has_exited;
	/* The number of files that the command has open for writing, and of directories that it has locked. */
	atomic_uint handle_count;
	/* The number of its lock owners (locks.c), and of the changes that workers are making for it. */
	atomic_uint lock_count;
	atomic_uint change_count;
	/* Whether the command is fenced, and what happens to its open files and its locks. */
	_Atomic enum fence { FENCE_NONE, FENCE_KEEPING_FILES, FENCE_CLOSING_FILES } fence;
	/* The number of open files that the agent has been told about. */
	atomic_uint reported_file_count;
	/* The number of used paths that it has been told about (file-read.c). */
	atomic_uint used_path_count;
	/* The number of names that have been listed against its allowance (listings.c). */
	atomic_size_t used_listing_allowance;
	/* The bytes of its requests, and of what they have made the file server send, since the last report_traffic. */
	_Atomic uint64_t received_bytes;
	_Atomic uint64_t sent_bytes;
	/* The dsh process that waits for the command, or 0, and a pidfd for that process, or -1. */
	pid_t client;
	int client_pidfd;
	/* The number of the command's failed writes, and of those that are lost writes (failed-writes.c). */
	atomic_uint failed_write_count;
	atomic_uint lost_write_count;
	/* True once the user has been told about substitute IDs (owner-changes.c). */
	atomic_bool has_ownership_notice;
	/* True once the user has been told about a FIFO that the node has not created (lookup.c). */
	atomic_bool has_fifo_notice;
	/* True once the user has been told that a file watcher misses changes (watches.c). */
	atomic_bool has_watch_notice;
	struct reported_refusals refusals;
	struct output_file output_files[2];
	/* True if a refusal has stopped the command (dispatch.c). */
	atomic_bool is_refused;
	/* The number of its claims, under the lock of access/pid-names.h, and whether it has exceeded their limit. */
	size_t pid_name_count;
	atomic_bool has_too_many_pid_names;
	/* The command's journal (journal.h), or NULL unless the command may have to be rolled back. */
	struct journal *journal;
	/* The command's pending writes on each filesystem. Guarded by the server's lock. */
	struct pending_writes *pending_writes;
};

/* The commands that the agent has begun. Only the main thread adds and removes them. */
struct command_table {
	pthread_mutex_t lock;
	struct map by_id;
	/* The number of changes that were made by processes that belong to no command (journal.h). */
	_Atomic uint64_t unattributed_change_count;
};

/* Registers a command that is about to start. `client` is the PID of its dsh process, or 0 if that is unknown. */
void begin_command(struct command_table *commands, uint32_t id, pid_t client, bool has_journal);
/* Unregisters a command. Returns the table's reference to it, or NULL. A fenced ID stays fenced. */
struct command *remove_command(struct command_table *commands, uint32_t id);
/* Returns the command with this ID, or else the one with ID 0. Pass the result to release_command. */
struct command *acquire_command(struct command_table *commands, uint32_t id);
/* Returns true if the command has begun and has not exited, and for ID 0. */
bool is_command_active(struct command_table *commands, uint32_t id);
/* Drops a reference to a command. Accepts NULL. */
void release_command(struct command *command);
/* Counts a new handle of the command, and returns a reference for that handle. */
struct command *attach_handle(struct command *command);
/* Undoes attach_handle. */
void detach_handle(struct server *server, struct command *command);
/* Passes a handle, whose reference to its command is `*owner`, to the command with ID 0. */
void disown_handle(struct command_table *commands, struct command **owner);
/* Prints a line on the user's terminal, if the command is still running. */
__attribute__((format(printf, 2, 3))) void notify_command(const struct command *command, const char *format,
                                                          ...);
/* Prints a line like notify_command, and also makes dsh exit with a nonzero status. */
__attribute__((format(printf, 2, 3))) void fail_command(const struct command *command, const char *format,
                                                        ...);
/*
 * Fences a command, and asks the workers to release its files. With `keeps_files`, they stay open and locked, and
 * the daemons that it has left behind are exempt.
 */
void fence_command(struct server *server, struct command *command, bool keeps_files);
/* Returns true once a fenced command has no change in progress, and its files have been released. */
bool is_fence_complete(const struct command *command);
/* Begins a change, so that no fence is complete until end_change. Returns false if a fence applies to the request. */
bool begin_change(struct server *server, struct command *command, const struct fuse_in_header *header);
/* Ends what a successful begin_change has begun. */
void end_change(struct server *server, struct command *command);
/* Sends the agent an event about the first thing that a command with a journal does and no rollback can undo. */
void report_side_effect(const struct command *command, const char *event);
/* Tells the agent about the waits and bytes of a command, if it is still running. */
void report_traffic(struct command_table *commands, const struct command_waits *waits);

#endif
