/* Implements the hash table with open addressing and linear probing. The load factor is at most 1/2. */
#include "map.h"

#include <stdlib.h>

#include "memory.h"

/* Returns the index of the first slot to probe for `key`. */
static size_t home_index(const struct map *map, uint64_t key)
{
	/* Fibonacci hashing spreads consecutive keys. */
	return (size_t)((key * UINT64_C(0x9e3779b97f4a7c15)) >> 20) & (map->capacity - 1);
}

/* Returns the index of the key's slot, or of the empty slot where the key would be inserted. */
static size_t find_index(const struct map *map, uint64_t key)
{
	size_t index = home_index(map, key);
	while (map->slots[index].value != NULL && map->slots[index].key != key)
		index = (index + 1) & (map->capacity - 1);
	return index;
}

void *map_get(const struct map *map, uint64_t key)
{
	return map->capacity == 0 ? NULL : map->slots[find_index(map, key)].value;
}

static void grow(struct map *map)
{
	struct map old = *map;
	/* Most maps stay small, because each cached directory and each copy of a file has one. */
	map->capacity = old.capacity == 0 ? 8 : old.capacity * 2;
	map->slots = allocate(map->capacity, sizeof *map->slots);
	for (size_t i = 0; i < old.capacity; i += 1)
		if (old.slots[i].value != NULL)
			map->slots[find_index(map, old.slots[i].key)] = old.slots[i];
	free(old.slots);
}

/* Moves later entries into the gap (backward-shift deletion), so that no probe sequence stops early. */
static void close_gap(struct map *map, size_t gap)
{
	for (size_t index = (gap + 1) & (map->capacity - 1); map->slots[index].value != NULL;
	     index = (index + 1) & (map->capacity - 1)) {
		size_t home = home_index(map, map->slots[index].key);
		if (((index - home) & (map->capacity - 1)) < ((index - gap) & (map->capacity - 1)))
			continue;
		map->slots[gap] = map->slots[index];
		map->slots[index].value = NULL;
		gap = index;
	}
}

void *map_remove(struct map *map, uint64_t key)
{
	void *value = map_get(map, key);
	if (value == NULL)
		return NULL;
	size_t index = find_index(map, key);
	map->count -= 1;
	map->slots[index].value = NULL;
	close_gap(map, index);
	return value;
}

void map_put(struct map *map, uint64_t key, void *value)
{
	if (value == NULL) {
		map_remove(map, key);
		return;
	}
	if ((map->count + 1) * 2 > map->capacity)
		grow(map);
	struct map_slot *slot = &map->slots[find_index(map, key)];
	map->count += slot->value == NULL;
	*slot = (struct map_slot){key, value};
}

void map_clear(struct map *map)
{
	free(map->slots);
	*map = (struct map){0};
}

void *map_next(const struct map *map, size_t *cursor)
{
	while (*cursor < map->capacity) {
		void *value = map->slots[(*cursor)++].value;
		if (value != NULL)
			return value;
	}
	return NULL;
}
