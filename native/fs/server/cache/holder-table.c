/* A hash table with linear probing. Unlike common/map.h, it has a fixed place, so that processes can share it. */
#include "holder-table.h"

#include <stddef.h>

enum { SLOT_COUNT = 2 * GROUP_WATCHES_MAX };

struct holder_table {
	_Atomic uint64_t removal_count;
	/* A slot without holders is empty. */
	struct slot {
		int32_t watch;
		uint32_t count;
	} slots[SLOT_COUNT];
};

_Static_assert(sizeof(struct holder_table) <= GROUP_PART_BYTES_MAX, "the table must fit into its part");

/* Returns a watch's first choice of slot. Consecutive watches leave gaps, but stay close, so that few pages are used. */
static size_t get_home(int watch)
{
	return 3 * (size_t)(uint32_t)watch % SLOT_COUNT;
}

/* Returns the watch's slot, or the empty one where it belongs. */
static size_t find_slot(const struct holder_table *table, int watch)
{
	size_t index = get_home(watch);
	for (size_t probes = 0; probes < SLOT_COUNT; probes += 1, index = (index + 1) % SLOT_COUNT)
		if (table->slots[index].count == 0 || table->slots[index].watch == watch)
			break;
	return index;
}

uint32_t count_holders(const struct holder_table *table, int watch)
{
	return table->slots[find_slot(table, watch)].count;
}

/* Empties a slot, and moves up the entries that could not be found across a gap. */
static void clear_slot(struct holder_table *table, size_t gap)
{
	size_t index = (gap + 1) % SLOT_COUNT;
	for (size_t probes = 1; probes < SLOT_COUNT && table->slots[index].count > 0; probes += 1) {
		size_t displacement = (index - get_home(table->slots[index].watch)) % SLOT_COUNT;
		if (displacement >= (index - gap) % SLOT_COUNT) {
			table->slots[gap] = table->slots[index];
			gap = index;
		}
		index = (index + 1) % SLOT_COUNT;
	}
	table->slots[gap].count = 0;
}

void set_holders(struct holder_table *table, int watch, uint32_t count)
{
	size_t index = find_slot(table, watch);
	if (count > 0)
		table->slots[index] = (struct slot){watch, count};
	else
		clear_slot(table, index);
}

uint64_t get_removal_count(const struct holder_table *table)
{
	return table->removal_count;
}

void count_removal(struct holder_table *table)
{
	table->removal_count += 1;
}
