/*
 * Owners, permissions and extended attributes. The remote kernel checks permissions first, from the owner, mode
 * and ACL that it is shown, and must allow whatever the local user may do. The file server's own system calls
 * have the last word.
 */
#ifndef DSH_IDENTITY_H
#define DSH_IDENTITY_H

#include <limits.h>
#include <stdatomic.h>
#include <sys/stat.h>

#include "server/protocol/id-map.h"

struct inode;
struct request;
struct filesystem;

/* The state that all filesystems share. */
struct identity {
	struct id_map ids;
	/* True once the local user's primary group has been shown in place of a supplementary one. */
	atomic_bool has_shown_other_group;
};

/* A file's real owner, group and mode, and the mode that the remote kernel was shown. */
struct ownership {
	uint32_t user;
	uint32_t group;
	uint16_t mode;
	uint16_t shown_mode;
};

/* A name from which a command has renamed a file, and which a replacement may take (replacements.c). */
struct vacated_name {
	uint32_t command;
	/* The directory's nodeid, or 0 once the name has been taken. */
	uint64_t directory;
	char name[NAME_MAX + 1];
	struct ownership ownership;
};

/* A replacement follows at once, so this only has to exceed the number of concurrent editors. */
enum { VACATED_NAMES_MAX = 128 };

/* A filesystem's latest vacated names. `count` includes those that have been overwritten. */
struct vacated_names {
	struct vacated_name ring[VACATED_NAMES_MAX];
	size_t count;
};

/* The state of one inode. It starts out zeroed. */
struct inode_identity {
	/* Whether the next three fields are current, as long as the file has this ctime. */
	bool is_probed;
	struct statx_timestamp probed_ctime;
	/* Whether the file has an extended attribute that is exported, and whether one is an access ACL. */
	bool has_xattrs;
	bool has_acl;
	/* What the local user may do with another user's file: R_OK, W_OK and X_OK. */
	uint8_t permissions;
	/* The mode that the remote kernel was last shown. */
	uint16_t shown_mode;
	/* True for a regular file that the command with the ID `creator` has created, until it replaces another. */
	bool is_new;
	uint32_t creator;
};

/* ownership.c */

/*
 * Converts a file's status to FUSE attributes, with the owner and mode that the remote kernel is to see, and
 * updates the inode's hints. `inode` is NULL for the placeholder of a mount or a mount point.
 */
void to_fuse_attributes(struct filesystem *fs, struct inode *inode, const struct statx *status,
                        struct fuse_attr *attributes);
/* Returns true if a single ID hides a group, or for the root user an owner, that a local copy could preserve. */
bool has_hidden_ownership(const struct id_map *ids, const struct statx *status);
/* Keeps the known permissions valid although the file server's own write has changed the ctime to that of `status`. */
void retain_permissions(struct inode *inode, const struct statx *status);
/* Records that the file's permissions or extended attributes may have changed. */
void expire_permissions(struct filesystem *fs, struct inode *inode);

/* owner-changes.c */

/* Returns the mode for a new file in the open `directory`. A default ACL takes the place of the umask. */
mode_t apply_umask(const struct inode *directory, mode_t mode, mode_t mask);
/*
 * If the file server runs as the root user, gives a new file to the user who owns the requesting remote
 * process. That user need not be root, because root's commands may switch users. `name` is the new file's name
 * in the directory `descriptor`, or is empty if `descriptor` refers to the file itself.
 */
void chown_to_creator(struct filesystem *fs, const struct request *request, int descriptor, const char *name);
/* Performs the chown(2) of a SETATTR, if any, but never stores a substitute ID. Returns 0 or an errno value. */
int set_owner(struct filesystem *fs, const struct request *request);
/*
 * Tells the user, once per command, what dsh did to a file for lack of an ID map. `action` is a phrase such as
 * "kept the group of".
 */
void notify_about_ownership(const struct request *request, const struct inode *inode, const char *action);
/*
 * Returns true for a regular file whose setuid or setgid bit a write would clear. The remote kernel would not
 * notice that, so it must not cache the attributes of such a file.
 */
bool has_setid_bits(const struct statx *status);
/*
 * Clears the setuid and setgid bits of the request's open inode, whose content is about to change. The local
 * kernel does this itself, except for the root user.
 */
void clear_setid_bits(struct filesystem *fs, const struct request *request);

/* replacements.c */

/*
 * If `inode` is a new file, gives it the group of the file whose name in `directory` it has just taken. `replaced`
 * is the file that it was renamed over, or NULL.
 */
void keep_replaced_group(struct filesystem *fs, const struct request *request, struct inode *inode,
                         const struct inode *directory, const char *name, const struct inode *replaced);
/* Records that a RENAME has moved `inode` away from `name` in the request's directory. */
void record_vacated_name(struct filesystem *fs, const struct request *request, const struct inode *inode,
                         const char *name);

/* xattrs.c */

/* Returns true if the file may have an extended attribute that remote nodes can see. */
bool has_exported_xattrs(const char *path);

#endif
