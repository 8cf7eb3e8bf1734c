/* Assigns substitutes to the IDs that the remote user namespace does not map. */
#include "id-map.h"

#include <unistd.h>

#include "memory.h"

/* The last substitute, which further IDs share once all others are assigned. It cannot be translated back. */
enum { SHARED_SUBSTITUTE = SUBSTITUTE_ID_COUNT - 1 };

void id_map_init(struct id_map *ids, uint32_t mapped_id_count)
{
	int capacity = getgroups(0, NULL);
	ids->mapped_id_count = mapped_id_count;
	ids->own_ids[USER_ID] = getuid();
	ids->own_ids[GROUP_ID] = getgid();
	ids->groups = allocate((size_t)capacity + 1, sizeof *ids->groups);
	ids->group_count = (size_t)getgroups(capacity, ids->groups);
	pthread_mutex_init(&ids->lock, NULL);
}

bool is_single_id(const struct id_map *ids)
{
	return ids->mapped_id_count == 0;
}

bool is_in_group(const struct id_map *ids, uint32_t group)
{
	for (size_t i = 0; i < ids->group_count; i += 1)
		if (ids->groups[i] == group)
			return true;
	return group == ids->own_ids[GROUP_ID];
}

static bool is_mapped(const struct id_map *ids, enum id_kind kind, uint32_t id)
{
	if (id < ids->mapped_id_count || id == ids->own_ids[kind])
		return true;
	return !is_single_id(ids) && (id == NOBODY_ID || (kind == GROUP_ID && is_in_group(ids, id)));
}

uint32_t to_remote_id(struct id_map *ids, enum id_kind kind, uint32_t id)
{
	struct substitutes *substitutes = &ids->substitutes[kind];
	if (is_single_id(ids) || is_mapped(ids, kind, id))
		return id;
	pthread_mutex_lock(&ids->lock);
	uint32_t *slot = map_get(&substitutes->by_local_id, id);
	if (slot == NULL && substitutes->by_local_id.count < SHARED_SUBSTITUTE) {
		slot = &substitutes->local_ids[substitutes->by_local_id.count];
		*slot = id;
		map_put(&substitutes->by_local_id, id, slot);
	}
	pthread_mutex_unlock(&ids->lock);
	return SUBSTITUTE_ID_FIRST +
	       (slot == NULL ? SHARED_SUBSTITUTE : (uint32_t)(slot - substitutes->local_ids));
}

bool to_local_id(struct id_map *ids, enum id_kind kind, uint32_t *id)
{
	const struct substitutes *substitutes = &ids->substitutes[kind];
	uint32_t index = *id - SUBSTITUTE_ID_FIRST;
	if (is_mapped(ids, kind, *id))
		return true;
	pthread_mutex_lock(&ids->lock);
	bool is_assigned = index < substitutes->by_local_id.count;
	if (is_assigned)
		*id = substitutes->local_ids[index];
	pthread_mutex_unlock(&ids->lock);
	return is_assigned;
}
