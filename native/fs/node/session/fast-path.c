/*
 * The fast path: FUSE requests that the remote node completes without a round trip, because the response is
 * cached or the file server does not need to see them. Requests come from read-write mounts and from
 * read-only `system` mounts (see connections.h).
 */
#include "fast-path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>

#include "node/cache/directory-requests.h"
#include "node/kernel/foreign-inodes.h"
#include "responses.h"
#include "wire/xattr-names.h"

/* The kernel's __FMODE_EXEC, which is among the flags of an OPEN for execve(2). */
enum { EXECUTE_FLAG = 0x20 };

/* Negotiates FUSE features. The kernel caches dentries, attributes and content until they are invalidated. */
static void respond_to_init(struct remote_fs *fs, const struct fuse_in_header *header)
{
	const struct fuse_init_in *offered = (const void *)(header + 1);
	/* These need OPEN requests. Without one, the kernel would apply O_TRUNC only to its cache. */
	uint32_t open_flags =
		is_system_mount(header) ? 0 : FUSE_POSIX_LOCKS | FUSE_FLOCK_LOCKS | FUSE_ATOMIC_O_TRUNC;
	struct fuse_init_out negotiated = {
		.major = FUSE_KERNEL_VERSION,
		.minor = 31,
		.max_readahead = offered->max_readahead,
		/* Without KILLPRIV_V2, the kernel asks for `security.capability` before every write. */
		.flags = offered->flags &
	                 (FUSE_ASYNC_READ | FUSE_BIG_WRITES | FUSE_PARALLEL_DIROPS | FUSE_MAX_PAGES |
	                  FUSE_CACHE_SYMLINKS | FUSE_DO_READDIRPLUS | FUSE_EXPLICIT_INVAL_DATA |
	                  FUSE_HANDLE_KILLPRIV | FUSE_HANDLE_KILLPRIV_V2 | FUSE_POSIX_ACL | FUSE_DONT_MASK |
	                  open_flags),
		.max_background = 64,
		.congestion_threshold = 48,
		.max_write = DATA_BYTES_MAX,
		.time_gran = 1,
	};
	set_max_pages(&negotiated, DATA_BYTES_MAX / 4096);
	kernel_respond(fs, header, 0, &negotiated, sizeof negotiated);
}

/*
 * Returns true for a FLUSH with no writes or locks to confirm. Such a FLUSH is not forwarded, because the
 * kernel sends one for every close, and compilers close thousands of headers that they have only read.
 */
static bool is_noop_flush(const struct remote_fs *fs, const struct fuse_in_header *header)
{
	const struct fuse_flush_in *in = (const void *)(header + 1);
	const struct handle *handle = handles_find(&fs->handles, in->fh);
	return map_get(&fs->handles.locked, header->nodeid) == NULL &&
	       (handle == NULL || !(handle->needs_flush || handle->has_failed));
}

/* Returns true for a RELEASE of a handle that the file server does not know. */
static bool is_noop_release(const struct remote_fs *fs, const struct fuse_in_header *header)
{
	const struct fuse_release_in *in = (const void *)(header + 1);
	return handles_find(&fs->handles, in->fh) == NULL && !(in->release_flags & FUSE_RELEASE_FLOCK_UNLOCK);
}

/*
 * Returns true if no process is known to have read or written the file. The file server may hold no descriptor for a
 * file that it has only listed, and needs one in case the file is replaced before the first read.
 */
static bool is_unread(const struct remote_fs *fs, uint64_t nodeid)
{
	const struct manifest *manifest = map_get(&fs->manifests.by_nodeid, nodeid);
	return manifest != NULL ? manifest->is_unreported : map_get(&fs->written.by_nodeid, nodeid) == NULL;
}

/* Responds to an OPEN for reading. Returns false if the file server must open the file. */
static bool try_open(struct remote_fs *fs, const struct fuse_in_header *header)
{
	/*
	 * If another file has replaced this one at its path, fail with ESTALE so that the kernel repeats the
	 * lookup. If the same process then tries to open this inode again, let it succeed. A request whose PID
	 * is 0 is never refused.
	 */
	void *pid = (void *)(uintptr_t)header->pid;
	const void *refused_pid = map_get(&fs->inodes.replaced, header->nodeid);
	if (refused_pid != NULL && refused_pid != pid && pid != NULL) {
		map_put(&fs->inodes.replaced, header->nodeid, pid);
		kernel_respond(fs, header, ESTALE, "", 0);
		return true;
	}
	const struct fuse_open_in *in = (const void *)(header + 1);
	if (in->flags & O_TRUNC)
		return false;
	if (in->flags & EXECUTE_FLAG || has_hint(&fs->inodes, header->nodeid, HINT_REPORT_OPEN) ||
	    is_unread(fs, header->nodeid))
		report_open(&fs->server, header->nodeid,
		            find_origin(&fs->commands, (pid_t)header->pid).command);
	/* During a long outage an open eventually waits, or a process could fill the send queue with those reports. */
	if ((in->flags & O_ACCMODE) != O_RDONLY || wire_is_congested(&fs->server.wire) ||
	    has_hint(&fs->inodes, header->nodeid, HINT_FORWARD_OPEN | HINT_PROTECTED))
		return false;
	struct fuse_open_out opened = make_open_response(header->unique, in->flags);
	kernel_respond(fs, header, 0, &opened, sizeof opened);
	return true;
}

/*
 * Responds to a request from the directory cache, if possible. A response that reveals a file must not overtake
 * content invalidations, wherever it comes from.
 */
static bool try_directory_cache(struct remote_fs *fs, struct fuse_in_header *header)
{
	struct fuse_out_header *response = query_directory_cache(&fs->directories, header);
	if (response == NULL)
		return false;
	/* An invalidation waits for the reads of its file, and so for the end of an outage. The process must stay killable. */
	if (is_invalidating_content(&fs->connections) &&
	    !make_pending(fs, header, find_request_origin(&fs->commands, header, NULL)))
		release_late_response(fs, header, (const uint8_t *)(response + 1),
		                      response->len - sizeof *response);
	else
		deliver_in_order(fs, BARRIER_CONTENT, response);
	free(response);
	return true;
}

static bool try_readlink(struct remote_fs *fs, const struct fuse_in_header *header)
{
	const char *target = map_get(&fs->directories.link_targets, header->nodeid);
	if (target != NULL)
		kernel_respond(fs, header, 0, target, strlen(target));
	return target != NULL;
}

static bool try_read(struct remote_fs *fs, const struct fuse_in_header *header)
{
	struct iovec data;
	if (!try_read_written_file(&fs->written, header, &data))
		return false;
	kernel_respond(fs, header, 0, data.iov_base, data.iov_len);
	return true;
}

static void respond_to_opendir(struct remote_fs *fs, const struct fuse_in_header *header)
{
	struct fuse_open_out opened = handles_open_directory(&fs->handles, header);
	kernel_respond(fs, header, 0, &opened, sizeof opened);
}

/*
 * Responds to GETATTR from attributes that the file server has sent in advance. Returns false if the request
 * must go to the file server.
 *
 * The kernel requests a file's attributes after each change, and also after a read, to get the atime. In both
 * cases the file server sends them in advance. The kernel also requests the size before each read past the end
 * of a file. The assembler, as(1), does such a read after each write, so this node tracks the size of a newly
 * created file itself.
 */
static bool try_cached_getattr(struct remote_fs *fs, const struct fuse_in_header *header)
{
	const struct fuse_getattr_in *in = (const void *)(header + 1);
	/* Only size queries carry a file handle. */
	bool is_size_query = (in->getattr_flags & FUSE_GETATTR_FH) != 0;
	const struct fuse_attr_out *cached = map_get(&fs->inodes.attributes, header->nodeid);
	bool is_read_only = is_system_mount(header) && !fs->connections.is_for_recipes;
	if (is_read_only || cached == NULL || (cached->attr_valid == 0 && !is_size_query))
		return false;
	kernel_respond(fs, header, 0, cached, sizeof *cached);
	return true;
}

/*
 * Responds to a SETATTR that truncates an empty file without a name. pytest does that six times per test, to the
 * files that capture output. truncate(2) promises new timestamps only if the size changes.
 */
static bool try_noop_truncation(struct remote_fs *fs, const struct fuse_in_header *header)
{
	const struct fuse_setattr_in *in = (const void *)(header + 1);
	const struct fuse_attr_out *cached = map_get(&fs->inodes.attributes, header->nodeid);
	if (!(in->valid & FATTR_SIZE) || in->size > 0 || cached == NULL || cached->attr_valid == 0)
		return false;
	/* The hint may stand for a lost write, which the truncation repairs (server/state/failed-writes.c). */
	if (cached->attr.nlink > 0 || cached->attr.size > 0 || cached->attr.blocks > 0 ||
	    has_hint(&fs->inodes, header->nodeid, HINT_FORWARD_OPEN))
		return false;
	kernel_respond(fs, header, 0, cached, sizeof *cached);
	return true;
}

/*
 * Responds to GETXATTR or LISTXATTR if there is nothing to find, as for most files. The kernel sends these for
 * permission checks and writes, and so do `ls -l` and `cp`. Returns false if the file server must look.
 */
static bool try_absent_xattr(struct remote_fs *fs, const struct fuse_in_header *header)
{
	static const struct fuse_getxattr_out empty_list;
	const struct fuse_getxattr_in *in = (const void *)(header + 1);
	bool is_list = header->opcode == FUSE_LISTXATTR;
	if (!is_list && !is_exported_xattr((const char *)(in + 1)))
		kernel_respond(fs, header, EOPNOTSUPP, "", 0);
	else if (has_hint(&fs->inodes, header->nodeid, HINT_HAS_XATTRS))
		return false;
	else
		kernel_respond(fs, header, is_list ? 0 : ENODATA, &empty_list,
		               is_list && in->size == 0 ? sizeof empty_list : 0);
	return true;
}

/*
 * Completes the kinds of request that have no purpose on the read-only system mount. Returns false for all
 * others.
 */
static bool try_system_mount_request(struct remote_fs *fs, const struct fuse_in_header *header)
{
	switch (header->opcode) {
	case FUSE_OPEN:
	case FUSE_FLUSH:
		/* After ENOSYS the kernel stops sending these requests, and sends no RELEASE either. */
		kernel_respond(fs, header, ENOSYS, "", 0);
		return true;
	case FUSE_INTERRUPT:
		/* Only lock requests are interruptible, and the system mount forwards no lock requests. */
		return true;
	default:
		return false;
	}
}

/* Returns true if an IOCTL stands for an intercepted system call. */
static bool is_intercepted_call(const struct fuse_in_header *header)
{
	const struct fuse_ioctl_in *in = (const void *)(header + 1);
	return (in->cmd == DIRECTORY_FLOCK_IOCTL && in->flags & FUSE_IOCTL_DIR) || in->cmd == SYNCFS_IOCTL ||
	       in->cmd == SYNC_IOCTL || in->cmd == CONNECT_IOCTL;
}

/* Passes on the watch of a regular file without waiting, because programs add one for each file of a project. */
static bool try_watch(struct remote_fs *fs, struct fuse_in_header *header)
{
	struct fuse_ioctl_in *in = (void *)(header + 1);
	if (is_foreign(find_request_connection(&fs->connections, header->unique), header))
		in->arg |= WATCH_FAILED_FLAG;
	if (in->flags & FUSE_IOCTL_DIR)
		return false;
	struct origin origin = find_request_origin(&fs->commands, header, NULL);
	kernel_respond(fs, header, 0, &(struct fuse_ioctl_out){0}, sizeof(struct fuse_ioctl_out));
	header->unique = 0;
	header->pid = origin.command | (origin.is_daemon ? DAEMON_BIT : 0);
	send_own_request(&fs->server, header, in);
	return true;
}

bool try_fast_path(struct remote_fs *fs, struct fuse_in_header *header)
{
	if (is_system_mount(header) && try_system_mount_request(fs, header))
		return true;
	switch (header->opcode) {
	case FUSE_INIT:
		respond_to_init(fs, header);
		return true;
	case FUSE_OPEN:
		return try_open(fs, header);
	case FUSE_GETATTR:
		return try_cached_getattr(fs, header);
	case FUSE_SETATTR:
		return try_noop_truncation(fs, header);
	case FUSE_READLINK:
		return try_readlink(fs, header);
	case FUSE_LOOKUP:
	case FUSE_READDIRPLUS:
		return try_directory_cache(fs, header);
	case FUSE_READ:
		return try_read(fs, header);
	case FUSE_OPENDIR:
		respond_to_opendir(fs, header);
		return true;
	case FUSE_RELEASEDIR:
		handles_release_directory(&fs->handles, header);
		/* fall through */
	case FUSE_FLUSH:
	case FUSE_RELEASE:
		if (header->opcode == FUSE_FLUSH ? !is_noop_flush(fs, header) : !is_noop_release(fs, header))
			return false;
		kernel_respond(fs, header, 0, "", 0);
		return true;
	case FUSE_INTERRUPT:
		return try_cancel_write(fs, ((const struct fuse_interrupt_in *)(header + 1))->unique);
	case FUSE_GETXATTR:
	case FUSE_LISTXATTR:
		return try_absent_xattr(fs, header);
	case FUSE_IOCTL:
		if (((const struct fuse_ioctl_in *)(header + 1))->cmd == WATCH_IOCTL)
			return try_watch(fs, header);
		if (is_intercepted_call(header))
			return false;
		/* Avoid a round trip, because Python calls isatty(3) on each file that it loads. */
		kernel_respond(fs, header, ENOTTY, "", 0);
		return true;
	default:
		return false;
	}
}
