/* Hands the journal of a fenced command to the agent, which rolls the command back. */
#ifndef DSH_SERVER_JOURNAL_REPORT_H
#define DSH_SERVER_JOURNAL_REPORT_H

#include "server/commands/commands.h"

/*
 * Sends the journal of a command whose fence is complete to the agent, as control.c describes. Does nothing if it has
 * none, or has sent it before.
 */
void report_journal(const struct server *server, const struct command *command);

#endif
