/* The supervisor's reports to the runner: the command's start, usage and exit. */
#ifndef DSH_SUPERVISOR_REPORTS_H
#define DSH_SUPERVISOR_REPORTS_H

#include "supervisor.h"

/*
 * Sends a message to the runner. Errors are ignored, because the next read of the socket detects a lost runner.
 */
void send_to_runner(const struct supervisor *self, enum supervisor_message_type type, int value);
/* Reports the command's usage so far, and schedules the next report. */
void report_usage(struct supervisor *self);
/* Reports that the command could not be started. */
void report_failure(struct supervisor *self, const struct failure *failure);
/*
 * Reports whether the exec succeeded, and starts the timer for the time limit. Call it when `exec_pipe` is
 * readable or the command has exited.
 */
void report_start(struct supervisor *self);
/*
 * Runs the coherence barrier before the command starts. Returns false and sets `failure` if this node does not
 * see the client's file versions in time.
 */
bool wait_for_coherence(struct supervisor *self, struct failure *failure);
/* Reports the command's exit, or defers the report until its file changes have been collected. */
void report_exit(struct supervisor *self, enum supervisor_message_type type);
/*
 * Continues a deferred report_exit. Once the file changes have been collected or the wait has timed out, sends
 * the changes (or a report that they are unknown) and then the exit. If the wait is merely slow, sends a notice
 * for the user.
 */
void poll_pending_exit(struct supervisor *self);
/*
 * Sends the exit message, unless changes of the command's killed processes are still in flight. Then sets
 * `delayed_exit_type`, and must be called again periodically.
 */
void send_exit(struct supervisor *self, enum supervisor_message_type type);
/* Sends a line for the user's stderr. */
void send_notice(const struct supervisor *self, const char *text);
/* Sends a line for the user's stderr, which --quiet does not hide. */
void send_error(const struct supervisor *self, const char *text);

#endif
