/* The user namespace, in which commands have the caller's IDs. */
#ifndef DSH_USER_NAMESPACE_H
#define DSH_USER_NAMESPACE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The caller's IDs on the local node. */
struct caller_ids {
	uid_t user;
	/* The primary group, followed by the supplementary groups, in decimal and separated by commas. */
	const char *groups;
};

/*
 * Moves this process into a new mount namespace and a new user namespace. No user namespace is created if both
 * the caller and this process run as root. Sets `mapped_id_count` as in struct hello. Returns false and sets errno
 * on failure.
 */
bool enter_namespaces(struct caller_ids caller, uint32_t *mapped_id_count);

#endif
