/*
 * Owners, permissions and extended attributes. The remote kernel checks permissions first, from the owner, mode
 * and ACL that it is shown, and must allow whatever the local user may do. The file server's own system calls have
 * the last word.
 */
#ifndef DSH_SERVER_OWNERSHIP_H
#define DSH_SERVER_OWNERSHIP_H

#include "server/inodes/inode.h"
#include "server/protocol/id-map.h"
#include "server/runtime/filesystem.h"

/* Returns true if a single ID hides a group, or for the root user an owner, that a local copy could preserve. */
bool has_hidden_ownership(const struct id_map *ids, const struct statx *status);
/*
 * Converts a file's status to FUSE attributes, with the owner and mode that the remote kernel is to see, and
 * updates the inode's hints. `inode` is NULL for the placeholder of a mount or a mount point.
 */
void to_fuse_attributes(struct filesystem *fs, struct inode *inode, const struct statx *status,
                        struct fuse_attr *attributes);
/* Keeps the known permissions valid although the file server's own write has changed the ctime to that of `status`. */
void retain_permissions(struct inode *inode, const struct statx *status);
/* Returns true if the file may have an extended attribute that remote nodes can see. */
bool has_exported_xattrs(const char *path);
/* Removes the names that the node must not see from a result of listxattr(2). Returns the new length. */
size_t filter_xattr_names(char *names, size_t length);

/* Returns true if the current request comes from a read-only mount, which shows other owners than the main mount. */
bool is_mounted_read_only(const struct filesystem *fs);

#endif
