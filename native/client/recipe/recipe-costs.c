#include "recipe-costs.h"

#include <fcntl.h>
#include <stdbool.h>
#include <unistd.h>

#include "clock.h"

enum {
	ENTRIES = 8192,
	/* To run a command elsewhere costs this machine 2 to 5 ms of CPU time, and the node some more. */
	LONG_MS = 20,
	/* A line that has run for so long is no longer expected to end soon. */
	MOMENT_MS = 20,
	/* The weight of earlier lines of the same kind. */
	MEMORY = 3,
	COST_MS_MAX = 1000000,
	/* One of so many short lines is measured again. */
	LOOK_AGAIN = 32,
};

/* The file is a table of these. If two lines write one at the same time, one of them counts. */
struct entry {
	/* The upper half of the kind. The lower half says where the entry is. */
	uint32_t kind;
	/* 0: unknown. Otherwise the cost in ms and 1, or one of the following. */
	uint32_t value;
};

/* With the time in ms: the first line of its kind runs since then. */
#define RUNS_SINCE (UINT32_C(1) << 31)
#define STAYS_HERE (UINT32_C(1) << 30)

static off_t place_of(uint64_t kind)
{
	return (off_t)(kind % ENTRIES * sizeof(struct entry));
}

static uint32_t read_value(const struct line_costs *costs)
{
	struct entry entry;
	bool is_found = pread(costs->file, &entry, sizeof entry, place_of(costs->kind)) == sizeof entry &&
	                entry.kind == (uint32_t)(costs->kind >> 32);
	return is_found ? entry.value : 0;
}

static void write_value(const struct line_costs *costs, uint32_t value)
{
	struct entry entry = {.kind = (uint32_t)(costs->kind >> 32), .value = value};
	/* If it fails, the next line of this kind is new, too. */
	if (pwrite(costs->file, &entry, sizeof entry, place_of(costs->kind)) < 0)
		return;
}

static uint32_t clock_value(void)
{
	return (uint32_t)now_ms() & (STAYS_HERE - 1);
}

struct line_costs line_costs_open(const char *path, uint64_t kind)
{
	int file = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	return (struct line_costs){.file = file, .kind = kind};
}

enum line_cost line_cost(const struct line_costs *costs)
{
	uint32_t value = read_value(costs);
	if (value == STAYS_HERE)
		return LINE_IS_SHORT;
	if (value & RUNS_SINCE) {
		uint32_t age_ms = (clock_value() - value) & (STAYS_HERE - 1);
		return age_ms < MOMENT_MS ? LINE_IS_NEW : LINE_IS_LONG;
	}
	if (value > LONG_MS)
		return LINE_IS_LONG;
	return value == 0 || getpid() % LOOK_AGAIN == 0 ? LINE_IS_NEW : LINE_IS_SHORT;
}

void line_cost_begin(const struct line_costs *costs)
{
	if (read_value(costs) == 0)
		write_value(costs, RUNS_SINCE | clock_value());
}

void line_cost_note(const struct line_costs *costs, uint32_t cpu_ms)
{
	uint32_t before = read_value(costs);
	bool is_first = before == 0 || (before & RUNS_SINCE) != 0;
	uint32_t now = (cpu_ms < COST_MS_MAX ? cpu_ms : COST_MS_MAX) + 1;
	if (before != STAYS_HERE)
		write_value(costs, is_first ? now : (before * MEMORY + now) / (MEMORY + 1));
}

void line_cost_forget(const struct line_costs *costs)
{
	if (read_value(costs) & RUNS_SINCE)
		write_value(costs, 0);
}

void line_cost_stays(const struct line_costs *costs)
{
	write_value(costs, STAYS_HERE);
}
