/* Applies the frames from the agent to the relay of a command. */
#ifndef DSH_FRAME_HANDLERS_H
#define DSH_FRAME_HANDLERS_H

#include "relay.h"

/* Handles the received frames, up to the job's final frame. */
void handle_frames(struct relay *relay, struct outcome *outcome);
/* Prints the message of DELAYED_NOTICE if its time has come, and the command is still running. */
void print_due_notice(struct relay *relay);
/*
 * Finishes the relay after the connection to the agent is lost. The outcome is OUTCOME_LOST or
 * OUTCOME_NOT_STARTED.
 */
void handle_agent_loss(struct relay *relay, struct outcome *outcome, const char *reason);
/*
 * Returns whether the command was killed by a forwarded signal or by its timeout. In that case dsh exits
 * without waiting for the remaining output to be read, just as a killed local command would. A command that
 * exits by itself after a signal may still have output that matters.
 */
bool was_killed_on_request(const struct relay *relay, const struct outcome *outcome);

#endif
