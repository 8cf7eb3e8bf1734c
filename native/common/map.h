/* A hash table from 64-bit keys to non-NULL pointers. */
#ifndef DSH_MAP_H
#define DSH_MAP_H

#include <stddef.h>
#include <stdint.h>

/* A key with its value. The slot is empty if `value` is NULL. */
struct map_slot {
	uint64_t key;
	void *value;
};

/* A hash table. A zeroed struct is an empty table. The table does not own its values. */
struct map {
	struct map_slot *slots;
	size_t capacity;
	size_t count;
};

/* Returns the value for `key`, or NULL if the key is absent. */
void *map_get(const struct map *map, uint64_t key);
/* Inserts or replaces the value for `key`. A NULL value removes the key. */
void map_put(struct map *map, uint64_t key, void *value);
/* Removes `key`. Returns its value, or NULL if it was absent. */
void *map_remove(struct map *map, uint64_t key);
/* Removes all keys and frees the table's memory, but not its values. */
void map_clear(struct map *map);
/*
 * Returns the next value of an iteration, or NULL after the last one. Start with `*cursor` set to 0, and do not
 * modify the table while iterating.
 */
void *map_next(const struct map *map, size_t *cursor);

/* Loops over the values, as `type *name`. The outer loop runs once, and only declares the cursor. */
#define MAP_FOR_EACH(type, name, map) \
	for (size_t name##_cursor = 0; name##_cursor != SIZE_MAX; name##_cursor = SIZE_MAX) \
		for (type * name; (name = map_next(map, &name##_cursor)) != NULL;)

#endif
