/* Records a command's progress, and publishes it to its job's supervisor, its build's log or the API. */
#ifndef DSH_PROGRESS_H
#define DSH_PROGRESS_H

#include <sys/types.h>

#include "outcome.h"
#include "recipe/build-context.h"

/* What is known about the command of this client. */
struct progress {
	/* The node of the latest attempt, or empty. */
	char node[MESSAGE_BYTES_MAX + 1];
	/* The process that a runner has started, or 0. */
	uint32_t pid;
	bool is_disconnected;
	/*
	 * True once dsh has received SIGTERM for the command. Even status 0 may then only mean that the
	 * command has saved its state.
	 */
	bool has_received_sigterm;
	uint64_t peak_memory_bytes;
	struct outcome outcome;
	/* The parent process that shares this memory and gets SIGUSR1 after each change, or 0. */
	pid_t supervisor;
	/* The descriptor from which the API reads the outcome (src/core/wire/job-frames.ts), or 0. */
	int outcome_channel;
	/* The build of a recipe command, or NULL. */
	const struct build_context *build;
	/* Why a recipe command runs locally if it does, as in src/core/wire/build-log.ts. */
	char local_reason[16];
};

/* Reports that an attempt has started. `pid` is 0 if the client runs the command itself. */
void report_start(struct progress *progress, const char *node, uint32_t pid);
/* Reports the start or end of an outage. */
void report_connection(struct progress *progress, bool is_connected);
/* Reports the command's resource usage so far. */
void report_usage(struct progress *progress, uint64_t cpu_ms, uint64_t peak_memory_bytes);
/* Reports the outcome to the API, if that has started dsh, and calls outcome_exit. */
_Noreturn void report_and_exit(const struct progress *progress);
/* Returns whether the latest attempt has started on a remote node. */
bool is_remote_attempt(const struct progress *progress);

#endif
