/*
 * The export policy: which of the local user's files a remote node may read and modify. The whole of `/` is
 * exported with the local user's permissions, subject to these limits, which the file server enforces on every
 * request:
 *
 * - The agent's rules (path-rules.h) protect secrets, start-up files and owner-only files. A protected file is
 *   listed and has attributes like any other. The directories above it keep their mode, owner and ACLs.
 * - System directories such as /usr are read-only, except for the local user's working directories.
 * - If the local user is root, a file that is in a system directory or belongs to another user can be
 *   read only if it is world-readable. Working directories, /tmp and files that remote commands created are
 *   exempt.
 * - Kernel pseudo-filesystems are not exported, and no file can be made setuid or setgid.
 *
 * The checks return 0 or an errno value, and require their inodes to be open.
 */
#ifndef DSH_SERVER_EXPORT_POLICY_H
#define DSH_SERVER_EXPORT_POLICY_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"

/* Tells the remote node whether a regular file is owner-only, and whether opening it needs a check. */
void update_access_hints(struct filesystem *fs, struct inode *inode);
/* Returns true if a file may be sent although no process has asked for it. */
bool may_prefetch(struct filesystem *fs, struct inode *inode);
/* Checks that a file's content or extended attributes may be read. Also updates the inode's hints. */
int check_read(struct filesystem *fs, struct inode *inode);
/* Checks that a directory may be listed (S_IROTH) or searched (S_IXOTH). Only root is restricted. */
int check_directory_access(struct filesystem *fs, const struct inode *directory, mode_t permission);
/* Checks that an inode may be modified. A change of its permissions needs check_mode_change too. */
int check_write(struct filesystem *fs, const struct inode *inode);
/* Checks that an inode may get this mode, or an ACL that grants as much. */
int check_mode_change(struct filesystem *fs, const struct inode *inode, mode_t mode);
/* Checks that an inode may get another owner, group or ACL. */
int check_access_change(struct filesystem *fs, const struct inode *inode);
/* Checks that `name` in `directory` may be created, removed or replaced. */
int check_entry_change(struct filesystem *fs, const struct inode *directory, const char *name);
/* Checks, after check_entry_change, that the new entry may have this type and mode. */
int check_creation(struct filesystem *fs, const struct inode *directory, const char *name, mode_t mode);
/*
 * Checks, after check_entry_change, that a file may get the name `to` by a rename or a hard link. Returns EXDEV
 * if that would only put files under different rules, so that programs fall back to copying.
 */
int check_move(struct filesystem *fs, const char *from, const struct statx *status, const char *to);

#endif
