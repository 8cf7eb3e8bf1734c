/*
 * Translates the IDs in POSIX ACLs, in the format of their extended attributes (<linux/posix_acl_xattr.h>). The
 * remote kernel rejects an ACL that names an unmapped ID. All functions are thread-safe.
 */
#ifndef DSH_ACL_H
#define DSH_ACL_H

#include "id-map.h"

/*
 * Translates a local ACL of `*length` bytes in place. The buffer must be aligned, and hold XATTR_SIZE_MAX bytes.
 * Returns 0 or an errno value.
 */
int to_remote_acl(struct id_map *ids, void *value, size_t *length);
/* Reverses to_remote_acl. Fails with EINVAL if the ACL has substitutes whose local IDs are unknown. */
int to_local_acl(struct id_map *ids, void *value, size_t *length);

#endif
