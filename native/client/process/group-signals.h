/*
 * Tells a signal for this process from a signal for its process group. The command is in that group, and must not
 * get a signal twice, because the second one may abort its cleanup, as it does for make.
 */
#ifndef DSH_GROUP_SIGNALS_H
#define DSH_GROUP_SIGNALS_H

#include <stdbool.h>

/*
 * Starts the witness. The signals must be blocked. `name` is the program's name within its own arguments.
 * The witness calls `on_orphaned` if this process is killed.
 */
void start_signal_witness(const char *name, void (*on_orphaned)(void));
/* Returns whether a signal that this process has just received went to its whole group. */
bool was_sent_to_group(int number);
/* Stops and reaps the witness. */
void stop_signal_witness(void);

#endif
