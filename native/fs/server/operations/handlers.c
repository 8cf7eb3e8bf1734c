/* Maps each opcode to its handler, and to the arguments that the decoder has produced for it. */
#include "handlers.h"

#include <errno.h>

#include "attributes.h"
#include "directory-flock.h"
#include "directory-operations.h"
#include "fetch.h"
#include "file-open.h"
#include "file-read.h"
#include "file-write.h"
#include "listings.h"
#include "locks.h"
#include "lookup.h"
#include "readdir.h"
#include "server/protocol/control.generated.h"
#include "xattrs.h"

static int do_ioctl(struct filesystem *fs, struct request *request, const struct fuse_ioctl_in *in)
{
	switch (in->cmd) {
	case DIRECTORY_FLOCK_IOCTL:
		return do_directory_flock(fs, request, in);
	case WATCH_IOCTL:
		return do_watch(fs, request, in);
	case CONNECT_IOCTL:
		report_side_effect(request->command, EVENT_CONNECTED);
		init_response(request, sizeof(struct fuse_ioctl_out));
		return 0;
	default:
		return do_syncfs(fs, request, in);
	}
}

int run_handler(struct filesystem *fs, struct request *request, struct decoded_request *in)
{
	switch (in->header.opcode) {
	case FUSE_LOOKUP:
		if (is_listed_by_name_only(fs, request->inode, in->name))
			send_listing(fs, request->inode, LISTING_NAMES_MAX, LIST_AHEAD);
		return do_lookup(fs, request, in->name);
	case FUSE_GETATTR:
		return do_getattr(fs, request, &in->getattr);
	case FUSE_SETATTR:
		return do_setattr(fs, request, &in->setattr);
	case FUSE_STATFS:
		return do_statfs(fs, request);
	case FUSE_READLINK:
		return do_readlink(fs, request);
	case FUSE_MKNOD:
	case FUSE_MKDIR:
		return do_make_node(fs, request, in->name, &in->create);
	case FUSE_SYMLINK:
		return do_symlink(fs, request, in->name, in->symlink_target);
	case FUSE_LINK:
		return do_link(fs, request, in->name, in->link.oldnodeid);
	case FUSE_UNLINK:
	case FUSE_RMDIR:
		return do_remove(fs, request, in->name);
	case FUSE_RENAME:
	case FUSE_RENAME2:
		return do_rename(fs, request, in->name, &in->rename);
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
		return do_readdir(fs, request, &in->read);
	case OPCODE_LIST:
		return do_list(fs, request, &in->list);
	case FUSE_OPEN:
		return do_open(fs, request, &in->open);
	case FUSE_CREATE:
		return do_create(fs, request, in->name, &in->create);
	case OPCODE_TMPFILE:
		return do_tmpfile(fs, request, &in->create);
	case FUSE_READ:
		return do_read(fs, request, &in->read);
	case OPCODE_FETCH:
		return do_fetch(fs, request, &in->fetch);
	case FUSE_LSEEK:
		return do_lseek(fs, request, &in->lseek);
	case FUSE_WRITE:
		return do_write(fs, request, &in->write);
	case FUSE_FALLOCATE:
		return do_fallocate(fs, request, &in->fallocate);
	case FUSE_FSYNC:
	case FUSE_FSYNCDIR:
		return do_fsync(fs, request, &in->fsync);
	case FUSE_FLUSH:
		return do_flush(fs, request, &in->flush);
	case FUSE_RELEASE:
		return do_release(fs, request, &in->release);
	case FUSE_RELEASEDIR:
		return do_releasedir(fs, request, &in->release);
	case FUSE_GETXATTR:
		return do_getxattr(fs, request, &in->xattr);
	case FUSE_LISTXATTR:
		return do_listxattr(fs, request, &in->xattr);
	case FUSE_SETXATTR:
	case FUSE_REMOVEXATTR:
		return do_change_xattr(fs, request, &in->xattr);
	case FUSE_GETLK:
	case FUSE_SETLK:
	case FUSE_SETLKW:
		return do_lock(fs, request, &in->lock);
	case FUSE_IOCTL:
		return do_ioctl(fs, request, &in->ioctl);
	default:
		return ENOSYS;
	}
}
