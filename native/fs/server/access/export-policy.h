/*
 * The export policy: which of the local user's files a remote node may read and modify. The whole of `/` is
 * exported with the local user's permissions, subject to these limits, which the file server enforces on every
 * request:
 *
 * - The agent's rules (path-rules.h) protect secrets, start-up files and owner-only files. A protected file is
 *   listed and has attributes like any other.
 * - System directories such as /usr are read-only, except for the local user's working directories.
 * - If the local user is root, a file that is in a system directory or belongs to another user can be
 *   read only if it is world-readable. Working directories, /tmp and files that remote commands created are
 *   exempt.
 * - Kernel pseudo-filesystems are not exported, and no file can be made setuid or setgid.
 *
 * The checks return 0 or an errno value, and require their inodes to be open.
 */
#ifndef DSH_EXPORT_POLICY_H
#define DSH_EXPORT_POLICY_H

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/stat.h>

#include "server/inodes/inode-table.h"
#include "path-rules.h"

struct command;
struct filesystem;
struct server;

/* The buffer size for a directory's path plus one name. */
enum { PATH_BYTES = PATH_MAX + NAME_MAX + 2 };

/* The state of the policy, which all threads share. */
struct export_policy {
	pthread_mutex_t lock;
	struct path_rules rules;
	/* True while none of the user's processes runs in the mount. */
	atomic_bool is_suspended;
};

/* The last thing that the policy has refused during a request. */
struct refusal {
	/* A verb such as "read", or NULL if nothing was refused. */
	const char *action;
	char path[PATH_BYTES];
	/* The length of the prefix of `path` that --allow would have to name. */
	size_t allow_length;
};

/* The refused paths that a command's user has been told about, as hashes. The policy's lock guards them. */
struct reported_refusals {
	uint64_t hashes[10];
	unsigned count;
};

/* export-policy.c */

/* Checks that a file's content or extended attributes may be read. Also updates the inode's hints. */
int check_read(struct filesystem *fs, struct inode *inode);
/* Checks that a directory may be listed (S_IROTH) or searched (S_IXOTH). Only root is restricted. */
int check_directory_access(struct filesystem *fs, const struct inode *directory, mode_t permission);
/* Checks that an inode may be modified. A change of its permissions needs check_mode_change too. */
int check_write(struct filesystem *fs, const struct inode *inode);
/* Checks that an inode may get this mode, or an ACL that grants as much. */
int check_mode_change(struct filesystem *fs, const struct inode *inode, mode_t mode);
/* Checks that `name` in `directory` may be created, removed or replaced. */
int check_entry_change(struct filesystem *fs, const struct inode *directory, const char *name);
/* Checks, after check_entry_change, that the new entry may have this type and mode. */
int check_creation(struct filesystem *fs, const struct inode *directory, const char *name, mode_t mode);
/*
 * Checks, after check_entry_change, that a file may get the name `to` by a rename or a hard link. Returns EXDEV
 * if that would only put files under different rules, so that programs fall back to copying.
 */
int check_move(struct filesystem *fs, const char *from, const struct statx *status, const char *to);
/* Tells the remote node whether a regular file is owner-only, and whether opening it needs a check. */
void update_access_hints(struct filesystem *fs, struct inode *inode);
/* Returns true if a file may be sent although no process has asked for it. */
bool may_prefetch(struct filesystem *fs, struct inode *inode);

/* path-access.c */

/* What the policy permits for one file. */
struct access {
	struct rule_match match;
	/* True if --allow covers the file. */
	bool is_allowed;
	/* True if owner-only files are protected at this path. */
	bool is_guarded;
	/* True if the file is protected as an owner-only file, or would be without --allow. */
	bool is_private;
	/* True if a rule forbids reading or changing the file, or would without --allow. */
	bool is_unreadable;
	bool is_unchangeable;
	/* The tags of the rules whose removal could make the file unreadable. */
	uint64_t grant_tags;
	/* The class of the path, which decides what root may do there. */
	enum area { AREA_OTHER, AREA_SYSTEM, AREA_WORKING } area;
};

/* Evaluates the rules for a path. `status` is NULL if no file is there, or if only the path matters. */
struct access find_access(struct filesystem *fs, const char *path, const struct statx *status);
/* Returns true if neither the group nor others may read a file, or search a directory. */
bool is_owner_only(mode_t mode);
/* Returns true if the remote node has created the file. */
bool is_created_remotely(const struct filesystem *fs, const struct statx *status);
/* Remembers who created an inode that is about to be freed, if that may matter later. */
void remember_creation(struct filesystem *fs, const struct inode *inode);
/* Returns the rest of `path` if it is `directory` or lies below it, and otherwise NULL. */
const char *path_below(const char *path, const char *directory);
/* Returns true if `path` is a system directory or lies in one, other than in /var/tmp. */
bool is_system_path(const char *path);
/*
 * Writes the inode's current path to a buffer of PATH_MAX bytes. Returns false if the file has been removed, in
 * which case the path is its former one.
 */
bool inode_path(const struct inode *inode, char *path);
/*
 * Writes the path of `name` in `directory` to a buffer of PATH_BYTES. Returns false if the directory has been
 * removed or is nested too deeply to have a path.
 */
bool entry_path(const struct inode *directory, const char *name, char *path);
/*
 * Rejects `name` if it is the mount point of a pseudo-filesystem, because files such as /proc/self/mem would
 * let the remote node control this process.
 */
int reject_pseudo_filesystem(const struct inode *directory, const char *name, const struct statx *status);

/* policy-control.c */

/* Adds or removes a rule. The path must be free of symlinks. */
void change_rule(struct server *server, enum rule_kind kind, const char *pattern, bool is_added);
/* Like change_rule, for a rule in the form `KIND PATTERN`. Returns false if it is malformed. */
bool change_rule_by_name(struct server *server, const char *rule, bool is_added);
/* Makes the remote node ask again before it opens a file that a removed rule may have made readable. */
void revoke_granted_files(struct filesystem *fs);
/* Records why the current request may fail, and returns `error`. */
int refuse(struct filesystem *fs, int error, const char *action, const char *path, size_t allow_length);
/* Names the path that the failed request was refused, unless the command's user has been told already. */
void report_refusal(struct filesystem *fs, struct command *command);

#endif
