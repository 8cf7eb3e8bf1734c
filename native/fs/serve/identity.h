/*
 * Owners, permissions and extended attributes. The remote kernel checks permissions first, from the owner, mode
 * and ACL that it is shown, and must allow whatever the local user may do. The file server's own system calls
 * have the last word.
 */
#ifndef DSH_IDENTITY_H
#define DSH_IDENTITY_H

#include <stdatomic.h>

#include "id-map.h"
#include "originals.h"

struct inode;
struct request;
struct filesystem;

/* The state that all filesystems share. */
struct identity {
	struct id_map ids;
	struct originals originals;
	/* True once the local user's primary group has been shown in place of a supplementary one. */
	atomic_bool has_shown_other_group;
};

/* What a remote command has done to a file that may be a copy of another one (copies.c). */
struct copy_state {
	enum copy_start { COPY_NONE, COPY_CREATED, COPY_TRUNCATED } start;
	/* The ID of that command. */
	uint32_t command;
	bool has_set_owner;
	bool has_set_mode;
	bool has_set_mtime;
	bool has_found_original;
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
	struct original_entries originals;
	struct copy_state copy;
};

/* ownership.c */

/*
 * Converts a file's status to FUSE attributes, with the owner and mode that the remote kernel is to see, and
 * updates the inode's hints. `inode` is NULL for the placeholder of a mount or a mount point.
 */
void to_fuse_attributes(struct filesystem *fs, struct inode *inode, const struct statx *status,
                        struct fuse_attr *attributes);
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

/* copies.c */

/* Records that the request has created or truncated the inode. */
void start_copy(const struct request *request, struct inode *inode, enum copy_start start);
/* Returns true if the request's command created or truncated the inode. */
bool is_creator(const struct request *request, const struct inode *inode);
/*
 * Records that the request has set attributes of its open inode; `valid` holds their FATTR flags. If that makes
 * it a copy of another file, gives it the real ownership of that file.
 */
void restore_copied_ownership(struct filesystem *fs, const struct request *request, uint32_t valid);
/*
 * If the open `inode` is a new version of the file that it has just been renamed over, gives it the real
 * ownership of that file. Either inode may be NULL.
 */
void restore_replaced_ownership(struct filesystem *fs, const struct request *request, struct inode *inode,
                                const struct inode *replaced);

/* xattrs.c */

/* Returns true if the file may have an extended attribute that remote nodes can see. */
bool has_exported_xattrs(const char *path);

#endif
