/*
 * The export policy: which of the local user's files a remote node may read and modify. The whole of `/` is
 * exported with the local user's permissions, subject to these rules, which the file server enforces on every
 * request:
 *
 * - Secrets (files with credentials, such as ~/.netrc) and kernel pseudo-filesystems are not exported.
 * - System directories such as /usr are read-only, except for the local user's working directories.
 * - If the local user is root, a file that is in a system directory or belongs to another user can be
 *   read only if it is world-readable. Working directories, /tmp and files that remote commands created are
 *   exempt.
 */
#ifndef DSH_EXPORT_POLICY_H
#define DSH_EXPORT_POLICY_H

#include <limits.h>
#include <stdbool.h>
#include <sys/stat.h>

#include "inode-table.h"

/* The buffer size for a directory's path plus one name. */
enum { PATH_BYTES = PATH_MAX + NAME_MAX + 2 };

/* A growable list of paths, which owns its strings. */
struct path_list {
	char **items;
	unsigned count;
};

/* The paths on which the rules depend. */
struct export_policy {
	/* The working directory of each running command. The home directory always counts as one too. */
	struct path_list working_directories;
	/*
	 * The secrets, as path suffixes such as `.netrc`. If a secret is a symlink, the list also holds the
	 * absolute path of its target.
	 */
	struct path_list secrets;
	/* The entries of `secrets` that denote `.ssh`. */
	struct path_list ssh_directories;
};

/* Adds the secrets of a home directory to the policy. Call it before any of the checks below. */
void policy_protect_home(struct export_policy *policy, const char *home);
/* Adds a working directory. The path must be absolute and free of symlinks. */
void policy_add_working_directory(struct export_policy *policy, const char *path);
/* Undoes one call of policy_add_working_directory. */
void policy_remove_working_directory(struct export_policy *policy, const char *path);

/* Returns true if a path, which must be absolute and free of symlinks, is a secret. */
bool is_secret_path(const struct export_policy *policy, const char *path);

/* The functions below require their inodes to be open. */

/* Returns true if `name` in `directory` is a secret, which the remote node must not see. */
bool is_secret(const struct export_policy *policy, const struct inode *directory, const char *name);
/*
 * Returns true if `name` in `directory` is the `.ssh` directory. Only its configuration, known hosts and public
 * keys are exported.
 */
bool is_ssh_directory(const struct export_policy *policy, const struct inode *directory, const char *name);
/*
 * Returns true if a secret lies below `name`. Such a directory must not be renamed, because secrets are matched
 * by path, and the rename would expose the secret.
 */
bool has_secret_below(const struct export_policy *policy, const struct inode *directory, const char *name);
/*
 * Writes the inode's current path to a buffer of PATH_MAX bytes. Returns false if the file has been removed.
 */
bool inode_path(const struct inode *inode, char *path);
/*
 * Writes the path of `name` in `directory` to a buffer of PATH_BYTES. Returns false if the directory has been
 * removed or is nested too deeply to have a path.
 */
bool entry_path(const struct inode *directory, const char *name, char *path);

/*
 * Applies the additional read restrictions for a local user who is root (see above). For any other user
 * it always succeeds. `permission` is S_IROTH to read the inode, or S_IXOTH to search a directory. Returns 0 or
 * EACCES.
 */
int check_restrictions_if_root(const struct export_policy *policy, const struct inode *inode,
                               mode_t permission);
/* Checks that an inode may be modified. Returns 0, EACCES or EROFS. */
int check_write(const struct export_policy *policy, const struct inode *inode);
/* Checks that `name` in `directory` may be created, removed or replaced. Returns 0 or an errno value. */
int check_entry_change(const struct export_policy *policy, const struct inode *directory, const char *name);
/* Returns true if `path` is a system directory or lies in one, other than in /var/tmp. */
bool is_system_path(const char *path);
/*
 * Checks a rename or a hard link. Returns EXDEV if the new path would put a file under different rules, for
 * example by moving it from a system directory to /tmp. Otherwise returns 0.
 */
int check_move(const struct export_policy *policy, const char *from, const char *to);
/*
 * Rejects `name` if it is the mount point of a pseudo-filesystem, because files such as /proc/self/mem would
 * let the remote node control this process. Returns 0 or an errno value.
 */
int reject_pseudo_filesystem(const struct inode *directory, const char *name, const struct statx *status);

#endif
