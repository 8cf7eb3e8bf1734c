/*
 * Handles LOOKUP. Each lookup resolves one name in a directory that the kernel already knows, never a path.
 * Synthetic mount points have no local file, and appear as empty, read-only files and directories.
 */
#include "lookup.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "server/access/export-policy.h"
#include "server/access/ownership.h"
#include "server/access/path-access.h"
#include "server/cache/invalidation.h"
#include "server/cache/watch-budget.h"
#include "server/cache/watches.h"
#include "server/coherence/eviction.h"
#include "server/coherence/local-changes.h"
#include "server/coherence/revalidation.h"
#include "server/coherence/watch-eviction.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"
#include "server/tree/mount-crossing.h"
#include "server/tree/mount-points.h"
#include "server/tree/mounts.h"
#include "server/tree/open-inode.h"

/* Fills in the LOOKUP response for a mount point, and increments its lookup count. */
static void lookup_mount_point(struct filesystem *fs, struct mount_point *mount_point,
                               struct fuse_entry_out *out)
{
	struct inode *inode = inode_find(fs->inodes, mount_point->nodeid);
	if (inode == NULL) {
		/* No real file has an inode number this large. */
		struct statx status = {
			.stx_ino = UINT64_MAX - fs->inodes->last_nodeid,
			.stx_mode = (uint16_t)mount_point->mode,
			.stx_nlink = S_ISDIR(mount_point->mode) ? 2 : 1,
			.stx_size = mount_point->link_target != NULL ? strlen(mount_point->link_target) : 0,
		};
		inode = inode_add(fs->inodes, 0, &status);
		inode->mount_point = mount_point;
		mount_point->nodeid = inode->nodeid;
	}
	struct server *server = fs->server;
	if (mount_point->is_watched && server->mount_points->is_watching &&
	    server->mount_points->entered_path == NULL)
		server->mount_points->entered_path = mount_point->path;
	inode->nlookup += 1;
	*out = (struct fuse_entry_out){
		.nodeid = inode->nodeid,
		.entry_valid = mount_point->is_watched && server->mount_points->entered_path == NULL
	                               ? 0
	                               : FOREVER_SECONDS,
		.attr_valid = FOREVER_SECONDS,
	};
	to_fuse_attributes(fs, NULL, &inode->status, &out->attr);
}

/* Looks up /run/media as a mount of its own, because the rest of /run is not exported. Returns 0 or ENOENT. */
static int lookup_media_directory(struct filesystem *fs, struct fuse_entry_out *out)
{
	struct statx status;
	/* Without a mount ID, it is identified by its path, and never mistaken for the mount that contains it. */
	struct mount wanted = {.path = "/run/media", .is_looked_up = true};
	if (stat_file_with_flags(AT_FDCWD, wanted.path, AT_STATX_DONT_SYNC, &status) != 0 ||
	    !S_ISDIR(status.stx_mode))
		return ENOENT;
	wanted.device = device_of(&status);
	pthread_mutex_lock(&fs->server->lock);
	uint64_t nodeid = register_mount(fs->server, wanted)->nodeid;
	pthread_mutex_unlock(&fs->server->lock);
	*out = (struct fuse_entry_out){.nodeid = nodeid, .entry_valid = FOREVER_SECONDS};
	to_fuse_attributes(fs, NULL, &status, &out->attr);
	out->attr.rdev = MOUNT_ROOT_RDEV;
	return 0;
}

/* Lists a synthetic directory, which shows only its links. */
static void list_synthetic_links(struct filesystem *fs, struct request *request,
                                 const struct fuse_read_in *in)
{
	const char *path = request->inode->mount_point->path;
	const struct mount_point *cursor = NULL;
	uint64_t position = 0;
	for (const char *name;
	     (name = next_mount_point_name(fs->server->mount_points, path, &cursor)) != NULL;) {
		position += 1;
		struct fuse_dirent entry = {.ino = UINT32_MAX, .off = position, .type = DT_LNK};
		if (cursor->link_target != NULL && position > in->offset &&
		    append_dirent(request, in, &entry, name) == NULL)
			return;
	}
}

int handle_mount_point_request(struct filesystem *fs, struct request *request, const char *name,
                               const struct fuse_read_in *read_in)
{
	struct fuse_attr_out *attributes = request->out;
	const char *link_target = request->inode->mount_point->link_target;
	struct mount_point *mount_point;
	switch (request->header->opcode) {
	case FUSE_LOOKUP:
		if (strcmp(request->inode->mount_point->path, "/run") == 0 && strcmp(name, "media") == 0)
			return lookup_media_directory(fs,
			                              init_response(request, sizeof(struct fuse_entry_out)));
		mount_point = find_mount_point(fs->server->mount_points, request->inode, name, false);
		if (mount_point == NULL)
			return ENOENT;
		lookup_mount_point(fs, mount_point, init_response(request, sizeof(struct fuse_entry_out)));
		return 0;
	case FUSE_GETATTR:
		*attributes = (struct fuse_attr_out){.attr_valid = FOREVER_SECONDS};
		to_fuse_attributes(fs, NULL, &request->inode->status, &attributes->attr);
		request->out_length = sizeof *attributes;
		return 0;
	case FUSE_READLINK:
		if (link_target == NULL)
			return EINVAL;
		memcpy(init_response(request, strlen(link_target)), link_target, strlen(link_target));
		return 0;
	case FUSE_GETXATTR:
		return ENODATA;
	case FUSE_LISTXATTR:
		return EOPNOTSUPP;
	case FUSE_READ:
		return 0;
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
		list_synthetic_links(fs, request, read_in);
		return 0;
	default:
		return EROFS;
	}
}

/*
 * Points a dentry at `inode`. If the dentry pointed to another inode, also sends an invalidation. The response
 * to the current request would not correct the remote kernel's dentry by itself, for two reasons. The kernel
 * may not update its dentry from a READDIRPLUS response, and a response affects only the process that made the
 * request.
 */
static void update_dentry(struct filesystem *fs, struct inode *directory, const char *name,
                          struct inode *inode)
{
	struct dentry *previous = dentry_find(fs->inodes, directory, name);
	if (previous != NULL &&
	    (previous->mount != NULL || (previous->inode != NULL && previous->inode != inode)))
		drop_stale_dentry(fs, previous);
	dentry_set(fs->inodes, directory, name, inode);
}

/* Responds with a cacheable negative dentry, because compilers search many directories for each header. */
static int respond_negative(struct filesystem *fs, struct inode *directory, const char *name,
                            struct fuse_entry_out *out)
{
	if (directory->watch.id < 0)
		return ENOENT;
	update_dentry(fs, directory, name, NULL);
	*out = (struct fuse_entry_out){.entry_valid = FOREVER_SECONDS};
	return 0;
}

/*
 * Responds with the root of a mount. Its attributes are not cacheable, so the kernel requests them from
 * that filesystem's worker.
 */
static void respond_with_mount(struct filesystem *fs, struct inode *directory, const char *name,
                               struct mount *mount, struct fuse_entry_out *out)
{
	mount->is_looked_up = true;
	struct dentry *previous = dentry_find(fs->inodes, directory, name);
	if (previous == NULL || previous->mount != mount) {
		update_dentry(fs, directory, name, NULL);
		dentry_find(fs->inodes, directory, name)->mount = mount;
	}
	*out = (struct fuse_entry_out){.nodeid = mount->nodeid,
	                               .entry_valid = directory->watch.id >= 0 ? FOREVER_SECONDS : 0};
}

/*
 * Returns true for a FIFO that the node has not created. Each kernel has its own pipe behind a FIFO, so the node
 * cannot reach whoever has created it.
 */
static bool is_foreign_fifo(const struct filesystem *fs, const struct statx *status)
{
	return S_ISFIFO(status->stx_mode) && !is_created_remotely(fs, status);
}

int lookup_entry(struct filesystem *fs, struct inode *directory, const char *name, struct fuse_entry_out *out)
{
	struct statx status;
	struct mount *mount = NULL;
	if (!can_add_dentry(fs->inodes) && dentry_find(fs->inodes, directory, name) == NULL)
		return ENOMEM;
	/* Watch before reading the status, so that no later change is missed. */
	bool is_watched = watch_inode(fs, directory);
	struct mount_point *mount_point = find_mount_point(fs->server->mount_points, directory, name, true);
	int error = mount_point != NULL ? 0 : stat_entry(fs, directory, name, &status, &mount);
	if (mount_point == NULL && (error != 0 || !S_ISDIR(status.stx_mode)))
		mount_point = find_mount_point(fs->server->mount_points, directory, name, false);
	if (mount_point != NULL) {
		lookup_mount_point(fs, mount_point, out);
		return 0;
	}
	if (error == ENOENT)
		return respond_negative(fs, directory, name, out);
	if (error != 0)
		return error;
	if (mount != NULL) {
		respond_with_mount(fs, directory, name, mount, out);
		to_fuse_attributes(fs, NULL, &status, &out->attr);
		out->attr.rdev = MOUNT_ROOT_RDEV;
		return 0;
	}
	struct inode *inode = inode_find_by_status(fs->inodes, &status);
	if (inode == NULL)
		inode = inode_add(fs->inodes, 0, &status);
	inode->nlookup += 1;
	update_dentry(fs, directory, name, inode);
	/*
	 * Open the inode now, because a remote process may keep using the file after a local process has
	 * replaced it.
	 */
	bool is_open = open_inode(fs, inode) == 0;
	if (needs_revalidation(inode)) {
		revalidate_content(fs, inode);
		/* The file may have changed before its watch was restored. */
		is_watched = is_watched && is_open && stat_file(inode->descriptor, "", &status) == 0;
	}
	bool may_be_linked = may_gain_links(fs, inode);
	if (is_watched && (needs_own_watch(inode, &status) || (may_be_linked && S_ISLNK(status.stx_mode))) &&
	    inode->watch.id < 0)
		/* Read the status again, because the file may have changed before the watch was added. */
		is_watched =
			is_open && watch_inode(fs, inode) && stat_file(inode->descriptor, "", &status) == 0;
	/* The directory's watch would miss a new hard link elsewhere, and the changes made through it. */
	if (is_watched && is_open && inode->watch.id < 0 && may_be_linked && S_ISREG(status.stx_mode) &&
	    has_spare_watches(fs->server->watch_budget))
		watch_passively(fs, inode);
	uint64_t cache_seconds = is_watched ? FOREVER_SECONDS : 0;
	*out = (struct fuse_entry_out){
		.nodeid = inode->nodeid,
		/* The kernel opens a FIFO without a request, so only a lookup reveals each command that uses it. */
		.entry_valid = is_foreign_fifo(fs, &status) ? 0 : cache_seconds,
		.attr_valid = has_setid_bits(&status) ? 0 : cache_seconds,
	};
	record_sent_attributes(fs, inode, &status);
	/* The hints are for OPEN, which a system mount does not send. Each read evaluates the policy anyway. */
	if (!fs->is_system_mount)
		update_access_hints(fs, inode);
	to_fuse_attributes(fs, inode, &status, &out->attr);
	return 0;
}

static int trigger_automount(int directory, const char *name)
{
	struct statx status;
	return stat_file(directory, name, &status);
}

/*
 * Waits for the automounter to resolve a name. That takes long if an NFS server is down, and the worker must keep
 * resolving the names of other mounts meanwhile. Returns 0, an errno value or SUSPENDED.
 */
static int wait_for_automounter(struct filesystem *fs, struct request *request, const char *name)
{
	if (request->is_resumed)
		return request->offload_error;
	if (find_hanging_mount(fs, request->inode, name) != NULL)
		return 0;
	int directory = fcntl(request->inode->descriptor, F_DUPFD_CLOEXEC, 0);
	return directory < 0 ? errno : offload_call(fs, request, trigger_automount, directory, name);
}

static void notify_about_fifo(struct command *command, const struct inode *inode, const char *name)
{
	char path[PATH_MAX];
	if (!atomic_exchange(&command->has_fifo_notice, true))
		notify_command(
			command,
			"the named pipe %s does not connect this command to other nodes, so opening it "
			"may block forever; run both ends in one command, or use a pipeline",
			inode_path(inode, path) ? path : name);
}

int do_lookup(struct filesystem *fs, struct request *request, const char *name)
{
	int error = check_entry(fs, request->inode, name, false);
	if (error == 0 && request->inode->is_autofs)
		error = wait_for_automounter(fs, request, name);
	if (error != 0)
		return error;
	struct fuse_entry_out *out = init_response(request, sizeof *out);
	error = lookup_entry(fs, request->inode, name, out);
	const struct inode *found = error == 0 ? inode_find(fs->inodes, out->nodeid) : NULL;
	if (found != NULL && is_foreign_fifo(fs, &found->status))
		notify_about_fifo(request->command, found, name);
	return error;
}
