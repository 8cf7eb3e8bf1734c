/*
 * Remembers what lines of Makefiles have cost, by their kind (recipe-signature.h), for this user on this machine.
 */
#ifndef DSH_LINE_COSTS_H
#define DSH_LINE_COSTS_H

#include <stdint.h>

struct line_costs {
	int file;
	uint64_t kind;
};

enum line_cost {
	/* Nobody knows what it costs. */
	LINE_IS_NEW,
	/* To have it run elsewhere would cost as much. */
	LINE_IS_SHORT,
	LINE_IS_LONG,
};

/* If the file cannot be opened, all lines are new. */
struct line_costs line_costs_open(const char *path, uint64_t kind);
enum line_cost line_cost(const struct line_costs *costs);
/* A new line starts. If it does not end soon, others of its kind count as long. */
void line_cost_begin(const struct line_costs *costs);
void line_cost_note(const struct line_costs *costs, uint32_t cpu_ms);
/* A line that was new says nothing of the others. */
void line_cost_forget(const struct line_costs *costs);
/* Lines of this kind call make or leave a server behind, so they stay here whatever they cost. */
void line_cost_stays(const struct line_costs *costs);

#endif
