/*
 * The outcome of a command, and how that outcome becomes dsh's exit status. src/core/outcome.ts has the table
 * of statuses.
 */
#ifndef DSH_OUTCOME_H
#define DSH_OUTCOME_H

#include <stdbool.h>
#include <stdint.h>

#include "fields.generated.h"
#include "frame.h"

/* The result of running a command. A zeroed struct means that it exited with status 0. */
struct outcome {
	enum outcome_kind kind;
	/* The exit status, the signal number or the failure_reason, depending on `kind`. */
	int value;
	/* The command's resource usage (usage.h), or 0 if it is unknown. */
	uint64_t cpu_ms;
	/* The elapsed time of a local command, or 0. */
	uint32_t run_ms;
	/* True if processes that a local command started are still running. */
	bool has_background_processes;
	/* True if a recipe command could not get its local result on a remote node. */
	bool needs_local_node;
	/* The error message, for OUTCOME_NOT_STARTED and OUTCOME_LOST only. */
	char message[2 * MESSAGE_BYTES_MAX];
};

/* Records that the command was not started, with a message. Preserves errno. */
__attribute__((format(printf, 2, 3))) void outcome_not_started(struct outcome *outcome, const char *format,
                                                               ...);
/* Records that the program could not be executed locally. */
void outcome_exec_failed(struct outcome *outcome, const struct failure *failure);
/* Records that the connection was lost, so it is unknown whether the command ran. */
__attribute__((format(printf, 2, 3))) void outcome_lost(struct outcome *outcome, const char *format, ...);
/*
 * Replaces exit status 0 with `status`. Use this function for a failure that the command itself could not
 * detect.
 */
void outcome_override_success(struct outcome *outcome, int status);
/*
 * Prints the error message, if any. Then exits with the command's status, or raises the signal that killed the
 * command.
 */
_Noreturn void outcome_exit(const struct outcome *outcome);

#endif
