/* Forwards signals to a remote command, and stops and continues dsh along with it. */
#ifndef DSH_SIGNAL_HANDLERS_H
#define DSH_SIGNAL_HANDLERS_H

#include "relay.h"

/* Starts to tell signals for dsh from those for its process group. Call it before the command starts. */
void watch_group_signals(const struct relay *relay);
/* Acts on the signals that have arrived. Sets `outcome` if one of them finishes the relay. */
void handle_signals(struct relay *relay, struct outcome *outcome);
/* Stops dsh, because signal `number` has stopped the command. Returns when dsh is continued. */
void handle_stopped(struct relay *relay, int number);
/* Records the start or end of an outage, and completes a ^Z that the outage has cut off. */
void handle_connection(struct relay *relay, bool is_connected);

#endif
