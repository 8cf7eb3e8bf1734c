/* Prints the agent's delayed notice about a local command that is about to replace dsh. */
#ifndef DSH_DELAYED_NOTICE_H
#define DSH_DELAYED_NOTICE_H

#include "remote/relay.h"

/*
 * Starts a process that prints the scheduled notice, if any, when it is due, unless this process has exited
 * by then. That process is no child of this one, because the command would not expect one.
 */
void delegate_notice(struct relay *relay);

#endif
