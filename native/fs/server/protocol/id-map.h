/*
 * Translates user and group IDs between the local node and the remote user namespace, which maps only some of
 * them (struct hello in wire.h). The "local user" is the user who invoked dsh, and as whom the file server runs.
 * After id_map_init, all functions are thread-safe.
 */
#ifndef DSH_SERVER_ID_MAP_H
#define DSH_SERVER_ID_MAP_H

#include <pthread.h>
#include <stdatomic.h>

#include "map.h"
#include "wire/wire.h"

/* The two kinds of ID, which are mapped separately. */
enum id_kind { USER_ID, GROUP_ID };

/* The substitutes that have been assigned to unmapped IDs of one kind. They last as long as the mount. */
struct substitutes {
	/* The local ID that each substitute stands for. */
	uint32_t local_ids[SUBSTITUTE_ID_COUNT];
	/* The assigned elements of `local_ids`, keyed by their value. */
	struct map by_local_id;
};

/* The local user's IDs, and what the remote user namespace maps. */
struct id_map {
	/* Which IDs the remote user namespace maps, as in struct hello. */
	uint32_t mapped_id_count;
	/* The local user's UID and GID, indexed by enum id_kind, and supplementary groups. */
	uint32_t own_ids[2];
	gid_t *groups;
	size_t group_count;
	/* True once the local user's primary group has been shown in place of a supplementary one. */
	atomic_bool has_shown_other_group;
	pthread_mutex_t lock;
	struct substitutes substitutes[2];
	/* The ACLs that were shown with substitutes, if there is a single ID (acl.c). */
	struct acl_alias *acl_aliases;
};

/* Initializes a zeroed map from this process's credentials and the count in struct hello. */
void id_map_init(struct id_map *ids, uint32_t mapped_id_count);
/* Returns true if the namespace maps nothing but the local user's UID and GID. */
bool is_single_id(const struct id_map *ids);
/* Returns true if the local user is a member of the group. */
bool is_in_group(const struct id_map *ids, uint32_t group);
/* Returns the ID itself if it is mapped or if no substitutes exist, and otherwise its substitute. */
uint32_t to_remote_id(struct id_map *ids, enum id_kind kind, uint32_t id);
/* Reverses to_remote_id in place. Returns false if `*id` does not stand for exactly one local ID. */
bool to_local_id(struct id_map *ids, enum id_kind kind, uint32_t *id);

#endif
