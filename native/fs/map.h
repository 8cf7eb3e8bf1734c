/* A hash table from numbers to pointers. */
#ifndef DSH_MAP_H
#define DSH_MAP_H

#include <stddef.h>
#include <stdint.h>

struct map_slot {
	uint64_t key;
	void *value;
};

struct map {
	struct map_slot *slots;
	size_t capacity;
	size_t count;
};

/* NULL: there is none. */
void *map_get(const struct map *map, uint64_t key);
/* NULL removes the key. */
void map_put(struct map *map, uint64_t key, void *value);
/* Goes through all values. Begin with `*place` 0; NULL is the end. Change nothing meanwhile. */
void *map_each(const struct map *map, size_t *place);

#endif
