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

#include "request.h"

/*
 * The limit on a directory's prefetched but unopened files. Prefetching stops at this limit, because the
 * program may only be calling stat(2) on the files, without reading them.
 */
enum { UNOPENED_PREFETCHES_MAX = 8 };

/* Nothing may overtake prefetched content, so on a slow link a file of more quanta is left to READ requests. */
enum { PREFETCH_QUANTA_MAX = 8 };

/*
 * Points a dentry at `inode`. If the dentry pointed to another inode, also sends an invalidation. The response
 * to the current request would not correct the remote kernel's dentry by itself, for two reasons. The kernel
 * may not update its dentry from a READDIRPLUS response, and a response affects only the process that made the
 * request.
 */
static void update_dentry(struct filesystem *fs, struct inode *directory, const char *name,
                          struct inode *inode)
{
	struct dentry *previous = dentry_find(&fs->inodes, directory, name);
	if (previous != NULL &&
	    (previous->mount != NULL || (previous->inode != NULL && previous->inode != inode)))
		drop_stale_dentry(fs, previous);
	dentry_set(&fs->inodes, directory, name, inode);
}

/* Responds with a cacheable negative dentry, because compilers search many directories for each header. */
static int respond_negative(struct filesystem *fs, struct inode *directory, const char *name,
                            struct fuse_entry_out *out)
{
	if (directory->watch < 0)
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
	struct dentry *previous = dentry_find(&fs->inodes, directory, name);
	if (previous == NULL || previous->mount != mount) {
		update_dentry(fs, directory, name, NULL);
		dentry_find(&fs->inodes, directory, name)->mount = mount;
	}
	*out = (struct fuse_entry_out){.nodeid = mount->nodeid,
	                               .entry_valid = directory->watch >= 0 ? FOREVER_SECONDS : 0};
}

int lookup_entry(struct filesystem *fs, struct inode *directory, const char *name, struct fuse_entry_out *out)
{
	struct statx status;
	struct mount *mount = NULL;
	if (!can_add_dentry(fs) && dentry_find(&fs->inodes, directory, name) == NULL)
		return ENOMEM;
	/* Watch before reading the status, so that no later change is missed. */
	bool is_watched = watch_inode(fs, directory);
	struct mount_point *mount_point = find_mount_point(fs, directory, name, true);
	int error = mount_point != NULL ? 0 : stat_entry(fs, directory, name, &status, &mount);
	if (mount_point == NULL && (error != 0 || !S_ISDIR(status.stx_mode)))
		mount_point = find_mount_point(fs, directory, name, false);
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
	struct inode *inode = inode_find_by_status(&fs->inodes, &status);
	if (inode == NULL)
		inode = inode_add(&fs->inodes, 0, &status);
	inode->nlookup += 1;
	update_dentry(fs, directory, name, inode);
	/*
	 * Open the inode now, because a remote process may keep using the file after a local process has
	 * replaced it.
	 */
	bool is_open = open_inode(fs, inode) == 0;
	if (is_watched && needs_own_watch(inode, &status) && inode->watch < 0)
		/* Read the status again, because the file may have changed before the watch was added. */
		is_watched =
			is_open && watch_inode(fs, inode) && stat_file(inode->descriptor, "", &status) == 0;
	uint64_t cache_seconds = is_watched ? FOREVER_SECONDS : 0;
	*out = (struct fuse_entry_out){
		.nodeid = inode->nodeid,
		.entry_valid = cache_seconds,
		.attr_valid = has_setid_bits(&status) ? 0 : cache_seconds,
	};
	record_sent_attributes(fs, inode, &status);
	update_access_hints(fs, inode);
	to_fuse_attributes(fs, inode, &status, &out->attr);
	return 0;
}

void record_read(struct inode *inode)
{
	inode->is_cached_remotely = inode->is_read = true;
	if (inode->dentries != NULL)
		inode->dentries->directory->unopened_prefetch_count = 0;
}

void record_prefetch_hit(struct inode *inode)
{
	if (inode->dentries != NULL && inode->dentries->directory->unopened_prefetch_count > 0)
		inode->dentries->directory->unopened_prefetch_count -= 1;
}

static void prefetch(struct filesystem *fs, const struct request *request, struct inode *inode)
{
	uint8_t bytes[PREFETCH_BYTES_MAX + 1];
	struct inode *directory = request->inode;
	uint64_t size = inode->cached_attributes.stx_size;
	/* Prefetch only on the first lookup. After that, a remote command may have modified the file. */
	if (!S_ISREG(inode->cached_attributes.stx_mode) || inode->nlookup != 1 || size == 0 ||
	    size > PREFETCH_BYTES_MAX || directory->unopened_prefetch_count >= UNOPENED_PREFETCHES_MAX ||
	    inode->descriptor < 0 || (inode->hints & HINT_PRIVATE) != 0 || !watch_inode(fs, inode))
		return;
	/* The lookup has just evaluated the export policy, which marks every protected file as private. */
	int descriptor = open_file(fs, inode, O_RDONLY);
	ssize_t length = descriptor < 0 ? -1 : pread(descriptor, bytes, sizeof bytes, 0);
	if (descriptor >= 0)
		close(descriptor);
	if (length < 0 || (uint64_t)length != size)
		return;
	bool is_cache_hit = matches_cached_hash(request, bytes, size);
	if (!is_cache_hit && size > PREFETCH_QUANTA_MAX * get_quantum_bytes(fs->server))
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
	send_message(fs->server, is_cache_hit ? MESSAGE_NOT_MODIFIED : MESSAGE_PREFETCHED, &notification,
	             sizeof notification, bytes, is_cache_hit ? 0 : size);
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
	if (request->task->is_resumed)
		return request->task->offload_error;
	if (find_hanging_mount(fs, request->inode, name) != NULL)
		return 0;
	int directory = fcntl(request->inode->descriptor, F_DUPFD_CLOEXEC, 0);
	return directory < 0 ? errno : offload_call(fs, request, trigger_automount, directory, name);
}

int do_lookup(struct filesystem *fs, struct request *request)
{
	const char *name;
	int error = read_and_check_name(fs, request, request->inode, false, &name);
	if (error == 0 && request->inode->is_autofs)
		error = wait_for_automounter(fs, request, name);
	if (error != 0)
		return error;
	struct fuse_entry_out *out = init_response(request, sizeof *out);
	error = lookup_entry(fs, request->inode, name, out);
	struct inode *inode = error == 0 ? inode_find(&fs->inodes, out->nodeid) : NULL;
	/* The content must arrive before the response that makes the file visible. */
	if (inode != NULL)
		prefetch(fs, request, inode);
	return error;
}
