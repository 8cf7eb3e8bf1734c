/* Requests about the attributes of files and of file systems. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "request.h"

int do_get_attributes(struct server *server, struct request *request)
{
	struct file *file = request->file;
	struct fuse_attr_out *out = answer_with(request, sizeof *out);
	struct statx status;
	int error = open_known(server, file);
	if (error == 0)
		error = read_status(file->descriptor, "", &status);
	if (error != 0)
		return error;
	out->attr_valid = is_reported(file, &status) ? FOREVER_SECONDS : 0;
	note_answer(server, file, &status);
	put_attributes(server, &status, &out->attr);
	return 0;
}

static int set_owner(const struct file *file, const struct fuse_setattr_in *in)
{
	uid_t user = in->valid & FATTR_UID ? in->uid : (uid_t)-1;
	gid_t group = in->valid & FATTR_GID ? in->gid : (gid_t)-1;
	return fchownat(file->descriptor, "", user, group, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW);
}

static int set_size(struct server *server, struct file *file, uint64_t size)
{
	int descriptor = borrow_writer(server, file);
	int error = descriptor < 0 || ftruncate(descriptor, (off_t)size) < 0 ? errno : 0;
	errno = return_writer(server, file, descriptor, error);
	return errno == 0 ? 0 : -1;
}

static struct timespec time_of(uint32_t valid, uint32_t given, uint32_t now, uint64_t seconds,
                               uint32_t nanoseconds)
{
	if (valid & now)
		return (struct timespec){.tv_nsec = UTIME_NOW};
	if (valid & given)
		return (struct timespec){(time_t)seconds, nanoseconds};
	return (struct timespec){.tv_nsec = UTIME_OMIT};
}

static int set_times(struct server *server, const struct file *file, const struct fuse_setattr_in *in)
{
	char link[64];
	struct timespec times[] = {
		time_of(in->valid, FATTR_ATIME, FATTR_ATIME_NOW, in->atime, in->atimensec),
		time_of(in->valid, FATTR_MTIME, FATTR_MTIME_NOW, in->mtime, in->mtimensec),
	};
	struct file *directory = file->names == NULL ? NULL : file->names->directory;
	if (S_ISLNK(file->cached.stx_mode) && directory != NULL && open_known(server, directory) == 0)
		return utimensat(directory->descriptor, file->names->name, times, AT_SYMLINK_NOFOLLOW);
	return utimensat(AT_FDCWD, link_of(file, link), times, 0);
}

int do_set_attributes(struct server *server, struct request *request)
{
	char link[64];
	const uint32_t of_times = FATTR_ATIME | FATTR_MTIME | FATTR_ATIME_NOW | FATTR_MTIME_NOW;
	const struct fuse_setattr_in *in = request->in;
	struct file *file = request->file;
	int error = open_known(server, file);
	if (error != 0)
		return error;
	error = check_change(&server->shown, file);
	if (error != 0)
		return error;
	if ((in->valid & FATTR_MODE && chmod(link_of(file, link), in->mode & 07777) < 0) ||
	    (in->valid & (FATTR_UID | FATTR_GID) && set_owner(file, in) < 0) ||
	    (in->valid & FATTR_SIZE && set_size(server, file, in->size) < 0) ||
	    (in->valid & of_times && set_times(server, file, in) < 0))
		return errno;
	error = do_get_attributes(server, request);
	note_own_change(server, file);
	send_attributes(server, file);
	return error;
}

int do_file_system(struct server *server, struct request *request)
{
	struct statfs status;
	int error = open_known(server, request->file);
	if (error != 0)
		return error;
	if (fstatfs(request->file->descriptor, &status) < 0)
		return errno;
	struct fuse_statfs_out *out = answer_with(request, sizeof *out);
	out->st = (struct fuse_kstatfs){
		.blocks = status.f_blocks,
		.bfree = status.f_bfree,
		.bavail = status.f_bavail,
		.files = status.f_files,
		.ffree = status.f_ffree,
		.bsize = (uint32_t)status.f_bsize,
		.namelen = (uint32_t)status.f_namelen,
		.frsize = (uint32_t)status.f_frsize,
	};
	return 0;
}
