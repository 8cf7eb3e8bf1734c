/* How a command can end; src/core/outcome.ts has the table. */
#ifndef DSH_OUTCOME_H
#define DSH_OUTCOME_H

#include <stdbool.h>
#include <stdint.h>

#include "frame.h"

enum verdict {
	VERDICT_EXITED,
	VERDICT_SIGNALLED,
	VERDICT_NOT_STARTED,
	VERDICT_TIMED_OUT,
	VERDICT_LOST,
};

struct outcome {
	enum verdict verdict;
	/* The status, the signal, or the failure_reason. */
	int value;
	/* The CPU time of the command, if it has ended. */
	uint32_t cpu_ms;
	/* Something that it has started here still runs. */
	bool has_left_processes;
	/* For NOT_STARTED and LOST only. */
	char message[2 * MESSAGE_BYTES_MAX];
};

/* Leaves errno as it is. */
__attribute__((format(printf, 2, 3))) void outcome_not_started(struct outcome *outcome, const char *format,
                                                               ...);
/* The program could not be started here. */
void outcome_failed(struct outcome *outcome, const struct failure *failure);
__attribute__((format(printf, 2, 3))) void outcome_lost(struct outcome *outcome, const char *format, ...);
/* The command itself could not notice a failure, and must not seem to have succeeded: ends with `status`. */
void outcome_deny_success(struct outcome *outcome, int status);
/* Ends this process as the command ended. */
_Noreturn void outcome_finish(const struct outcome *outcome);

#endif
