/* Presents synthetic mount points as empty, read-only files and directories. */
#include "mount-point-requests.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "server/access/ownership.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"
#include "server/tree/mounts.h"

void lookup_mount_point(struct filesystem *fs, struct mount_point *mount_point, struct fuse_entry_out *out)
{
	struct inode *inode = inode_find(fs->inodes, mount_point->nodeid);
	if (inode == NULL) {
		/* No real file has an inode number this large. */
		struct statx status = {
			.stx_ino = UINT64_MAX - fs->inodes->last_nodeid,
			.stx_mode = (uint16_t)mount_point->mode,
			.stx_nlink = S_ISDIR(mount_point->mode) ? 2 : 1,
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

int handle_mount_point_request(struct filesystem *fs, struct request *request, const char *name)
{
	struct fuse_attr_out *attributes = request->out;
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
	case FUSE_READ:
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
		/* A mount point is empty. */
		return 0;
	default:
		return EROFS;
	}
}
