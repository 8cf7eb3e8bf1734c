/*
 * Remembers stragglers: recipe commands that take several times as long as others with their signature. If one
 * starts late, the build ends by waiting for it alone, so the build throttle admits stragglers first.
 */
#ifndef DSH_STRAGGLERS_H
#define DSH_STRAGGLERS_H

#include "recipe/history-table.h"

/*
 * Returns the CPU time of the command's last run in this directory if it was a straggler. Otherwise returns a low
 * estimate if the command names a large source file, or else 0. Opens the command's own entry as `history`.
 */
uint32_t find_straggler_ms(struct history *history, const char *history_path, char *const argv[]);
/* Records whether a successful run was a straggler. `average_cpu_ms` is that of its signature. */
void record_straggler(struct history *history, uint32_t cpu_ms, uint32_t average_cpu_ms);

#endif
