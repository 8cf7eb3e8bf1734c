/*
 * Gets advance notice of a shutdown from systemd-logind. SIGTERM comes too late for a command to save its state,
 * because sshd is stopped at the same moment. Source: https://systemd.io/INHIBITOR_LOCKS
 */
#ifndef DSH_LOGIND_H
#define DSH_LOGIND_H

#include "link.h"

/*
 * Subscribes to shutdowns, and asks for a delay inhibitor lock, which lasts until this process exits. Never blocks.
 * `bus->input` is -1 if the node has no system bus.
 */
void logind_connect(struct link *bus);
/* Reads from the bus, and returns true if a shutdown has begun. */
bool logind_reports_shutdown(struct link *bus);

#endif
