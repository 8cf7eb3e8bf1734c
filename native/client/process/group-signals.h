/*
 * Tells a signal for this process from a signal for its process group. A remote command's children must get only
 * the latter. A build tool is in that group itself, and must not get a signal twice, which would abort its cleanup.
 */
#ifndef DSH_GROUP_SIGNALS_H
#define DSH_GROUP_SIGNALS_H

#include <stdbool.h>

/*
 * Starts the witness, unless it is running. The signals must be blocked. If this process is killed, the witness
 * calls `on_orphaned`, which may be NULL.
 */
void start_signal_witness(void (*on_orphaned)(void));
/* Returns whether a signal that this process has just received went to its whole group. */
bool was_sent_to_group(int number);
/* Returns whether the witness has been started, and has responded so far. */
bool has_signal_witness(void);
/* Stops and reaps the witness. */
void stop_signal_witness(void);

#endif
