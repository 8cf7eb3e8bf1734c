/*
 * Chooses the owner, group and mode that the remote kernel sees. That kernel refuses to write, rename or remove
 * a file whose owner or group is unmapped, so an unmapped ID is replaced by a substitute (id-map.h).
 *
 * If the remote user namespace has a single UID and GID, these are the only possible substitutes. Another user's
 * file is then shown as the local user's where necessary, and as nobody's otherwise.
 */
#include "ownership.h"

#include <errno.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "server/cache/invalidation.h"
#include "server/cache/watches.h"
#include "server/inodes/file-status.h"
#include "server/inodes/paths.h"
#include "wire/xattr-names.h"
#include "temporary-directories.h"

static bool is_own(const struct id_map *ids, const struct statx *status)
{
	return status->stx_uid == ids->own_ids[USER_ID];
}

/* Returns the permissions that the mode of another user's file grants. */
static uint8_t permissions_by_mode(const struct id_map *ids, const struct statx *status)
{
	return (is_in_group(ids, status->stx_gid) ? status->stx_mode >> 3 : status->stx_mode) & 7;
}

/* Asks the local kernel, because ACLs, capabilities and NFS servers can all override the mode. */
static uint8_t probe_permissions(const char *path)
{
	uint8_t permissions = 0;
	for (uint8_t bit = X_OK; bit <= R_OK; bit = (uint8_t)(bit * 2))
		permissions |= (uint8_t)(access(path, bit) == 0 ? bit : 0);
	return permissions;
}

static void probe(const struct filesystem *fs, struct inode *inode, const struct statx *status)
{
	const struct id_map *ids = fs->server->ids;
	struct inode_access *state = &inode->access;
	if (state->is_probed && is_same_time(&state->probed_ctime, &status->stx_ctime))
		return;
	state->is_probed = inode->descriptor >= 0 || S_ISLNK(status->stx_mode);
	state->probed_ctime = status->stx_ctime;
	state->permissions = permissions_by_mode(ids, status);
	state->has_xattrs = !state->is_probed;
	state->has_acl = false;
	if (inode->descriptor < 0 || S_ISLNK(status->stx_mode))
		return;
	struct fd_path path = proc_fd_path(inode);
	state->has_xattrs = has_exported_xattrs(path.text);
	if (is_own(ids, status))
		return;
	state->has_acl = state->has_xattrs && getxattr(path.text, ACCESS_ACL_NAME, NULL, 0) > 0;
	/* A system file on a local disk grants at most what its mode says, so one call can confirm all of that. */
	bool is_bound_by_mode = fs->is_system_mount && !state->has_acl && ids->own_ids[USER_ID] != 0 &&
	                        is_change_detectable(inode, status);
	if (!is_bound_by_mode || access(path.text, state->permissions) != 0)
		state->permissions = probe_permissions(path.text);
}

/*
 * Returns true if the local user may remove another user's file. In a sticky directory, a symlink of the
 * directory's owner also counts, because the kernel follows it only while the two are shown with the same owner.
 */
static bool is_removable(const struct id_map *ids, const struct inode *inode, const struct statx *status)
{
	for (const struct dentry *entry = inode->dentries.first; entry != NULL; entry = entry->aliases.next) {
		const struct statx *directory = &entry->directory->status;
		bool is_protected = (directory->stx_mode & S_ISVTX) != 0 &&
		                    !(S_ISLNK(status->stx_mode) && status->stx_uid == directory->stx_uid);
		if (is_own(ids, directory) || (entry->directory->access.permissions & W_OK && !is_protected))
			return true;
	}
	return false;
}

/* Matches what ssh_config includes on common systems: ssh_config.d/NAME, and openssh.txt of the crypto policies. */
static bool may_configure_ssh(const struct inode *inode)
{
	const struct dentry *entry = inode->dentries.first,
			    *parent = entry == NULL ? NULL : entry->directory->dentries.first;
	return parent != NULL &&
	       (strstr(entry->name, "openssh.") != NULL || strncmp(parent->name, "ssh", 3) == 0);
}

bool is_mounted_read_only(const struct filesystem *fs)
{
	return fs->is_system_mount && !fs->server->is_for_recipes;
}

/* Returns true if the remote kernel would treat another user's file wrongly unless it is shown as the user's. */
static bool must_show_as_own(const struct filesystem *fs, const struct inode *inode,
                             const struct statx *status)
{
	const struct id_map *ids = fs->server->ids;
	const struct inode_access *state = &inode->access;
	bool exceeds_mode = (state->permissions & ~permissions_by_mode(ids, status)) != 0;
	/* The remote kernel knows about ACLs and the root user, but not about the rules of an NFS server. */
	if (!is_single_id(ids))
		return exceeds_mode && !state->has_acl && ids->own_ids[USER_ID] != 0;
	if (exceeds_mode || state->has_acl)
		return true;
	/* ssh and zsh reject configuration files that nobody owns. On a read-only mount, owning them grants nothing. */
	bool has_owner_access = (status->stx_mode >> 6 & (R_OK | X_OK) & ~state->permissions) == 0;
	if (is_mounted_read_only(fs))
		return has_owner_access;
	return (has_owner_access && status->stx_uid == 0 && may_configure_ssh(inode)) ||
	       (state->permissions & W_OK && !S_ISLNK(status->stx_mode)) || is_removable(ids, inode, status);
}

static void map_owner(struct filesystem *fs, const struct inode *inode, const struct statx *status,
                      struct fuse_attr *attributes)
{
	struct id_map *ids = fs->server->ids;
	attributes->uid = to_remote_id(ids, USER_ID, status->stx_uid);
	attributes->gid = to_remote_id(ids, GROUP_ID, status->stx_gid);
	if (!is_own(ids, status) && must_show_as_own(fs, inode, status)) {
		attributes->uid = ids->own_ids[USER_ID];
		/* The owner's bits now decide. Keep those that make no difference. */
		uint32_t kept = ids->own_ids[USER_ID] == 0 ? 7 : is_mounted_read_only(fs) ? W_OK : 0;
		uint32_t bits = (status->stx_mode >> 6 & kept) | (inode->access.permissions & ~kept);
		attributes->mode = (status->stx_mode & ~0700u) | bits << 6;
	}
	bool is_member = is_in_group(ids, status->stx_gid);
	if (!is_single_id(ids) || (attributes->uid != ids->own_ids[USER_ID] && !is_member))
		return;
	attributes->gid = ids->own_ids[GROUP_ID];
	if (is_member && attributes->gid != status->stx_gid)
		fs->server->ids->has_shown_other_group = true;
}

bool has_hidden_ownership(const struct id_map *ids, const struct statx *status)
{
	if (!is_single_id(ids))
		return false;
	bool has_other_group = status->stx_gid != ids->own_ids[GROUP_ID];
	return ids->own_ids[USER_ID] == 0 ? has_other_group || !is_own(ids, status)
	                                  : has_other_group && is_in_group(ids, status->stx_gid);
}

static void update_hints(struct filesystem *fs, struct inode *inode, const struct statx *status)
{
	const struct id_map *ids = fs->server->ids;
	const struct inode_access *state = &inode->access;
	uint32_t hints = state->has_xattrs ? inode->remote.hints | HINT_HAS_XATTRS
	                                   : inode->remote.hints & ~(uint32_t)HINT_HAS_XATTRS;
	/* An NFS server may refuse what the mode allows, especially to the root user. */
	bool seems_readable =
		ids->own_ids[USER_ID] == 0 || (permissions_by_mode(ids, status) & R_OK && !state->has_acl);
	if (S_ISREG(status->stx_mode) && !is_own(ids, status) && seems_readable &&
	    !(state->permissions & R_OK))
		hints |= HINT_FORWARD_OPEN;
	/* Each command that opens the file gets a notice, even if the content is cached. */
	if (S_ISREG(status->stx_mode) && has_hidden_ownership(ids, status))
		hints |= HINT_FORWARD_OPEN;
	hints = is_temporary(inode) ? hints | HINT_TEMPORARY : hints & ~(uint32_t)HINT_TEMPORARY;
	set_inode_hints(fs, inode, hints);
}

void to_fuse_attributes(struct filesystem *fs, struct inode *inode, const struct statx *status,
                        struct fuse_attr *attributes)
{
	struct id_map *ids = fs->server->ids;
	*attributes = (struct fuse_attr){
		.ino = status->stx_ino,
		.size = status->stx_size,
		.blocks = status->stx_blocks,
		.atime = (uint64_t)status->stx_atime.tv_sec,
		.mtime = (uint64_t)status->stx_mtime.tv_sec,
		.ctime = (uint64_t)status->stx_ctime.tv_sec,
		.atimensec = status->stx_atime.tv_nsec,
		.mtimensec = status->stx_mtime.tv_nsec,
		.ctimensec = status->stx_ctime.tv_nsec,
		.mode = status->stx_mode,
		.nlink = status->stx_nlink,
		.rdev = status->stx_rdev_major << 8 | (status->stx_rdev_minor & 0xff),
		.blksize = status->stx_blksize,
	};
	/* A file that is mounted from another filesystem shares a device with its neighbors on the node. */
	if (status->stx_attributes & STATX_ATTR_MOUNT_ROOT && device_of(status) != fs->device)
		attributes->ino ^= (uint64_t)(status->stx_dev_major * 251 + status->stx_dev_minor) << 40;
	if (inode == NULL) {
		/* Any mapped owner will do. The kernel requests a mount's real attributes before it uses them. */
		attributes->uid = is_single_id(ids) ? ids->own_ids[USER_ID]
		                                    : to_remote_id(ids, USER_ID, status->stx_uid);
		attributes->gid = is_single_id(ids) ? ids->own_ids[GROUP_ID]
		                                    : to_remote_id(ids, GROUP_ID, status->stx_gid);
		return;
	}
	probe(fs, inode, status);
	map_owner(fs, inode, status, attributes);
	update_hints(fs, inode, status);
	inode->access.shown_mode = (uint16_t)attributes->mode;
}

void retain_permissions(struct inode *inode, const struct statx *status)
{
	const struct statx *old = &inode->status;
	if (is_same_time(&inode->access.probed_ctime, &old->stx_ctime) && old->stx_mode == status->stx_mode &&
	    old->stx_uid == status->stx_uid && old->stx_gid == status->stx_gid)
		inode->access.probed_ctime = status->stx_ctime;
}

bool has_exported_xattrs(const char *path)
{
	char names[512];
	ssize_t length = listxattr(path, names, sizeof names);
	return length < 0 ? errno != EOPNOTSUPP : filter_xattr_names(names, (size_t)length) > 0;
}

size_t filter_xattr_names(char *names, size_t length)
{
	size_t retained = 0;
	for (size_t at = 0, size; at < length; at += size) {
		size = strlen(names + at) + 1;
		if (is_exported_xattr(names + at)) {
			memmove(names + retained, names + at, size);
			retained += size;
		}
	}
	return retained;
}
