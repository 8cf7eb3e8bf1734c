/* Gives each straggler an entry in the runtime history. Other recipe commands get none, or they would flood it. */
#include "stragglers.h"

#include "history/history-location.h"
#include "history/signature.h"
#include "request/caller.h"

enum { STRAGGLER_FACTOR = 3 };

/* The key differs from that of the same command outside a build. */
static bool open_entry(struct history *history, char *const argv[])
{
	return history_open(history, ~hash_command(argv, physical_directory()), false);
}

uint32_t find_straggler_ms(char *const argv[])
{
	struct history history;
	return open_entry(&history, argv) ? history.entry.cpu_ms : 0;
}

void record_straggler(char *const argv[], uint32_t cpu_ms, uint32_t average_cpu_ms)
{
	struct history history;
	bool is_straggler = average_cpu_ms > 0 && cpu_ms / STRAGGLER_FACTOR >= average_cpu_ms;
	if (!open_entry(&history, argv) || (!is_straggler && history.entry.state == HISTORY_EMPTY))
		return;
	history.entry.state = is_straggler ? HISTORY_MEASURED : HISTORY_EMPTY;
	history.entry.cpu_ms = cpu_ms;
	history_write(&history);
}
