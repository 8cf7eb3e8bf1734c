#include "map.h"

#include <stdlib.h>

#include "memory.h"

static size_t place_of(const struct map *map, uint64_t key)
{
	/* Fibonacci hashing spreads consecutive numbers. */
	return (size_t)((key * UINT64_C(0x9e3779b97f4a7c15)) >> 20) & (map->capacity - 1);
}

/* The slot of the key, or the free one where it would go. */
static size_t find(const struct map *map, uint64_t key)
{
	size_t at = place_of(map, key);
	while (map->slots[at].value != NULL && map->slots[at].key != key)
		at = (at + 1) & (map->capacity - 1);
	return at;
}

void *map_get(const struct map *map, uint64_t key)
{
	return map->capacity == 0 ? NULL : map->slots[find(map, key)].value;
}

static void grow(struct map *map)
{
	struct map before = *map;
	map->capacity = before.capacity == 0 ? 1024 : before.capacity * 2;
	map->slots = allocate(map->capacity, sizeof *map->slots);
	for (size_t i = 0; i < before.capacity; i += 1)
		if (before.slots[i].value != NULL)
			map->slots[find(map, before.slots[i].key)] = before.slots[i];
	free(before.slots);
}

/* Moves the slots behind the free one up, so that no search ends too early. */
static void close_gap(struct map *map, size_t gap)
{
	for (size_t at = (gap + 1) & (map->capacity - 1); map->slots[at].value != NULL;
	     at = (at + 1) & (map->capacity - 1)) {
		size_t wanted = place_of(map, map->slots[at].key);
		if (((at - wanted) & (map->capacity - 1)) < ((at - gap) & (map->capacity - 1)))
			continue;
		map->slots[gap] = map->slots[at];
		map->slots[at].value = NULL;
		gap = at;
	}
}

void map_put(struct map *map, uint64_t key, void *value)
{
	if (value != NULL && (map->count + 1) * 2 > map->capacity)
		grow(map);
	if (map->capacity == 0)
		return;
	struct map_slot *slot = &map->slots[find(map, key)];
	if (slot->value == NULL && value != NULL)
		map->count += 1;
	if (slot->value != NULL && value == NULL) {
		map->count -= 1;
		slot->value = NULL;
		close_gap(map, (size_t)(slot - map->slots));
		return;
	}
	*slot = (struct map_slot){key, value};
}

void *map_each(const struct map *map, size_t *place)
{
	while (*place < map->capacity) {
		void *value = map->slots[(*place)++].value;
		if (value != NULL)
			return value;
	}
	return NULL;
}
