/*
 * Handles LOOKUP. Each lookup resolves one name in a directory that the kernel already knows, never a path.
 *
 * A program that reads one file in a directory usually reads others, as compilers do with headers. So the
 * content of a small file is prefetched along with the response to its lookup.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "mount-workers.h"
#include "request.h"

/*
 * The limit on a directory's prefetched but unopened files. Prefetching stops at this limit, because the
 * program may only be calling stat(2) on the files, without reading them.
 */
enum { UNOPENED_PREFETCHES_MAX = 8 };

/*
 * Points a dentry at `inode`. If the dentry pointed to another inode, also sends an invalidation. The response
 * to the current request would not correct the remote kernel's dentry by itself, for two reasons. The kernel
 * may not update its dentry from a READDIRPLUS response, and a response affects only the process that made the
 * request.
 */
static void update_dentry(struct server *server, struct inode *directory, const char *name,
                          struct inode *inode)
{
	struct dentry *previous = dentry_find(&server->inodes, directory, name);
	if (previous != NULL && previous->inode != NULL && previous->inode != inode)
		drop_stale_dentry(server, previous);
	dentry_set(&server->inodes, directory, name, inode);
}

/* Responds with a cacheable negative dentry, because compilers search many directories for each header. */
static int respond_negative(struct server *server, struct inode *directory, const char *name,
                            struct fuse_entry_out *out)
{
	if (directory->watch < 0)
		return ENOENT;
	update_dentry(server, directory, name, NULL);
	*out = (struct fuse_entry_out){.entry_valid = FOREVER_SECONDS};
	return 0;
}

int lookup_entry(struct server *server, struct inode *directory, const char *name, struct fuse_entry_out *out)
{
	struct statx status;
	if (is_network_mount(server, directory, name))
		return EAGAIN;
	if (!can_add_dentry(server) && dentry_find(&server->inodes, directory, name) == NULL)
		return ENOMEM;
	/* Watch before reading the status, so that no later change is missed. */
	bool is_watched = watch_inode(server, directory);
	int error = stat_file(directory->descriptor, name, &status);
	struct mount_point *mount_point =
		find_mount_point(server, directory, name, error == 0 && S_ISDIR(status.stx_mode));
	if (mount_point != NULL) {
		lookup_mount_point(server, mount_point, out);
		return 0;
	}
	if (error == ENOENT)
		return respond_negative(server, directory, name, out);
	if (error == 0)
		error = reject_pseudo_filesystem(directory, name, &status);
	if (error != 0)
		return error;
	struct inode *inode = inode_find_by_status(&server->inodes, &status);
	if (inode == NULL)
		inode = inode_add(&server->inodes, &status);
	inode->nlookup += 1;
	update_dentry(server, directory, name, inode);
	inode->is_ssh_directory =
		inode->is_ssh_directory || is_ssh_directory(&server->policy, directory, name);
	inode->is_below_ssh_directory = inode->is_below_ssh_directory || directory->is_ssh_directory ||
	                                directory->is_below_ssh_directory;
	/*
	 * Open the inode now, because a remote process may keep using the file after a local process has
	 * replaced it.
	 */
	bool is_open = open_inode(server, inode) == 0;
	if (is_watched && needs_own_watch(&status) && inode->watch < 0)
		/* Read the status again, because the file may have changed before the watch was added. */
		is_watched = is_open && watch_inode(server, inode) &&
		             stat_file(inode->descriptor, "", &status) == 0;
	uint64_t cache_seconds = is_watched ? FOREVER_SECONDS : 0;
	*out = (struct fuse_entry_out){
		.nodeid = inode->nodeid,
		.entry_valid = cache_seconds,
		.attr_valid = cache_seconds,
	};
	record_sent_attributes(server, inode, &status);
	to_fuse_attributes(server, &status, &out->attr);
	return 0;
}

void record_read(struct inode *inode)
{
	inode->is_cached_remotely = true;
	if (inode->dentries != NULL)
		inode->dentries->directory->unopened_prefetch_count = 0;
}

void record_prefetch_hit(struct inode *inode)
{
	if (inode->dentries != NULL && inode->dentries->directory->unopened_prefetch_count > 0)
		inode->dentries->directory->unopened_prefetch_count -= 1;
}

static void prefetch(struct server *server, const struct request *request, struct inode *inode)
{
	static uint8_t bytes[PREFETCH_BYTES_MAX + 1];
	char link[64];
	struct inode *directory = request->inode;
	uint64_t size = inode->cached_attributes.stx_size;
	/* Prefetch only on the first lookup. After that, a remote command may have modified the file. */
	if (!S_ISREG(inode->cached_attributes.stx_mode) || inode->nlookup != 1 || size == 0 ||
	    size > PREFETCH_BYTES_MAX || directory->unopened_prefetch_count >= UNOPENED_PREFETCHES_MAX ||
	    check_restrictions_if_root(&server->policy, inode, S_IROTH) != 0 || !watch_inode(server, inode))
		return;
	/*
	 * Avoid open_contents, which may change the file's mode temporarily. Such a change is not justified for
	 * a file that no process has tried to read.
	 */
	int descriptor = open(proc_fd_path(inode, link), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	ssize_t length = descriptor < 0 ? -1 : pread(descriptor, bytes, sizeof bytes, 0);
	if (descriptor >= 0)
		close(descriptor);
	if (length < 0 || (uint64_t)length != size)
		return;
	struct {
		struct fuse_out_header header;
		struct fuse_notify_store_out store;
	} notification = {
		.header = {(uint32_t)(sizeof notification + size), FUSE_NOTIFY_STORE,
	                   request->header->unique},
		.store = {.nodeid = inode->nodeid, .size = (uint32_t)size},
	};
	directory->unopened_prefetch_count += 1;
	bool is_cache_hit = matches_cached_hash(request, bytes, size);
	wire_send(&server->wire, is_cache_hit ? MESSAGE_NOT_MODIFIED : MESSAGE_PREFETCHED, &notification,
	          sizeof notification, bytes, is_cache_hit ? 0 : size);
}

/*
 * Looks up the root directory of the network filesystem that this worker process serves (mount-workers.h). The
 * file server's main process requests this with a LOOKUP of the name `.`. The result is not cacheable, because
 * the worker cannot watch the directory that contains the mount point.
 */
static int lookup_root(struct server *server, struct inode *root, struct fuse_entry_out *out)
{
	struct statx status;
	int error = stat_file(root->descriptor, "", &status);
	if (error != 0)
		return error;
	root->nlookup += 1;
	out->nodeid = root->nodeid;
	record_sent_attributes(server, root, &status);
	to_fuse_attributes(server, &status, &out->attr);
	return 0;
}

int do_lookup(struct server *server, struct request *request)
{
	const char *name;
	if (server->is_worker && request->inode->dentries == NULL && request->payload_length == 2 &&
	    memcmp(request->payload, ".", 2) == 0)
		return lookup_root(server, request->inode,
		                   init_response(request, sizeof(struct fuse_entry_out)));
	int error = read_and_check_name(server, request, request->inode, false, &name);
	if (error != 0)
		return error;
	struct fuse_entry_out *out = init_response(request, sizeof *out);
	error = lookup_entry(server, request->inode, name, out);
	struct inode *inode = error == 0 ? inode_find(&server->inodes, out->nodeid) : NULL;
	/* The content must arrive before the response that makes the file visible. */
	if (inode != NULL)
		prefetch(server, request, inode);
	return error;
}
