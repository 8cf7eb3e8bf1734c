/* The mount namespace in which remote commands run. */
#ifndef DSH_MOUNT_NAMESPACE_H
#define DSH_MOUNT_NAMESPACE_H

#include "node/kernel/connections.h"
#include "user-namespace.h"

/*
 * Enters new namespaces and the hidden root. Sets `mapped_id_count` as in struct hello. Returns NULL, or the name of
 * the step that failed and set errno.
 */
const char *namespace_create(struct caller_ids caller, uint32_t *mapped_id_count);
/* Returns whether the privileged steps of a mount succeed. Leaves no files. The process must then exit. */
bool namespace_probe(struct caller_ids caller);
/*
 * Makes the caller's `/` the root of the mount namespace and mounts the node-local paths over it. Returns 0 or
 * an errno value. It accesses the FUSE mounts, so another thread must be serving them.
 */
int namespace_pivot_root(void);
/*
 * Runs a control command such as `caller PATH` (see MESSAGE_CONTROL). Returns 0 or an errno value. It accesses
 * the FUSE mounts, so another thread must be serving them.
 */
int namespace_run_control_command(const struct connections *connections, const char *command);

#endif
