/* Finds the file of the runtime history. */
#ifndef DSH_HISTORY_LOCATION_H
#define DSH_HISTORY_LOCATION_H

#include "recipe/history-table.h"

/* Like history_open_at, for the user's own table. */
bool history_open(struct history *history, uint64_t key, bool is_signature);

#endif
