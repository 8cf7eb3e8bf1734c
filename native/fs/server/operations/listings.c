/*
 * Sends whole directories to the remote node, which then resolves their names itself (node/cache/directory-cache.h).
 * report_name_change (cache/invalidation.h) keeps those listings current.
 *
 * A listed entry is an ordinary lookup whose response the node holds back, so the usual invalidations cover it. The
 * only new duty is to report each name that appears, because the node takes an unlisted name to be absent.
 *
 * Each listed file costs system calls and often a watch. So a "sparse" listing has only the names of regular files,
 * and the predicted ones are added to it. The first lookup of any other replaces it with a full listing.
 */
#include "listings.h"

#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "file-read.h"
#include "lookup.h"
#include "readdir.h"
#include "server/access/export-policy.h"
#include "server/cache/invalidation.h"
#include "server/cache/watch-budget.h"
#include "server/cache/watches.h"
#include "server/coherence/eviction.h"
#include "server/coherence/remote-changes.h"
#include "server/coherence/revalidation.h"
#include "server/inodes/file-status.h"
#include "server/runtime/output.h"
#include "server/tree/descriptor-cache.h"
#include "server/tree/mount-points.h"
#include "server/tree/open-inode.h"

enum {
	/* The approximate size of the parts in which a listing is sent. */
	PART_BYTES = 256 * 1024,
	/* How many names of subdirectories may accompany a requested listing. */
	SUBTREE_NAMES_MAX = 512,
	/*
	 * The depth from which a listing brings its subdirectories along. Most of what lies below the first two
	 * levels, such as /usr/share, is never used.
	 */
	SUBTREE_DEPTH_MIN = 3,
	/* How many more changes than names a listing may have before it is revoked. */
	EXTRA_CHANGES_MAX = 1024,
	/*
	 * The divisors that give a command's allowance, and the largest directory that it covers. By default, an
	 * allowance is about 8,000 names, in directories of up to 500.
	 */
	ALLOWANCES_PER_TABLE = 32,
	LISTINGS_PER_ALLOWANCE_MIN = 16,
};

/* A listing that is being sent. */
struct listing_writer {
	struct filesystem *fs;
	struct inode *directory;
	struct listing_header header;
	struct buffer entries;
	bool is_sparse;
};

static uint8_t current_view(const struct filesystem *fs)
{
	return fs->is_system_mount ? LISTED_FOR_SYSTEM_MOUNT : LISTED_FOR_MAIN_MOUNT;
}

bool is_listed(const struct filesystem *fs, const struct inode *directory)
{
	return (directory->remote.listed_views & current_view(fs)) != 0;
}

static size_t count_path_components(const struct inode *inode)
{
	char path[PATH_MAX];
	size_t count = 0;
	inode_path(inode, path);
	for (const char *at = path; *at != '\0'; at += 1)
		count += *at == '/';
	return count;
}

/* Sends small subdirectories, breadth first, because a program that enters a directory tends to descend. */
static void send_subtree(struct filesystem *fs, uint32_t command, struct inode *root)
{
	struct inode *queue[SUBTREE_NAMES_MAX + 1] = {root};
	size_t queued_count = 1, names_left = SUBTREE_NAMES_MAX;
	for (size_t i = 0; i < queued_count; i += 1) {
		const struct snapshot *names = &queue[i]->listing;
		for (size_t j = 0; j < names->count && names_left > 0; j += 1) {
			const struct dentry *entry =
				dentry_find(fs->inodes, queue[i], snapshot_name(names, &names->entries[j]));
			struct inode *child = entry == NULL ? NULL : entry->inode;
			if (child == NULL || !S_ISDIR(child->status.stx_mode) || is_listed(fs, child))
				continue;
			if (!send_listing(fs, child, names_left, LIST_AHEAD)) {
				/* Finding that a directory is too large has a cost too. */
				names_left /= 2;
				continue;
			}
			report_use(fs, child, command);
			names_left -= child->listing.count > 0 ? child->listing.count : 1;
			queue[queued_count++] = child;
		}
	}
}

/*
 * Sends the listing that the node has asked for, if the limits permit it. Once speculative listings have stopped,
 * each command still has an allowance for small directories. Otherwise a data set would make the commands that follow
 * it look up every header and module on its own.
 */
static bool send_requested_listing(struct filesystem *fs, const struct request *request,
                                   const struct list_in *in)
{
	struct inode *directory = request->inode;
	size_t allowance = fs->inodes->dentry_limit / ALLOWANCES_PER_TABLE;
	size_t small_names_max = allowance / LISTINGS_PER_ALLOWANCE_MIN;
	if (in->is_being_read)
		return send_listing(fs, directory, in->names_max, LIST_ON_DEMAND);
	if (count_listable_names(fs, true) > small_names_max)
		return send_listing(fs, directory, in->names_max, LIST_AHEAD);
	if (request->command->used_listing_allowance >= allowance ||
	    !send_listing(fs, directory, MIN(in->names_max, small_names_max), LIST_ON_DEMAND))
		return false;
	request->command->used_listing_allowance += directory->listing.count;
	return true;
}

int do_list(struct filesystem *fs, struct request *request, const struct list_in *in)
{
	struct inode *directory = request->inode;
	bool is_new = !is_listed(fs, directory);
	directory->remote.is_in_directory_cache = true;
	if (!send_requested_listing(fs, request, in) || !is_new)
		return NO_RESPONSE;
	report_use(fs, directory, request->command->id);
	if (count_path_components(directory) >= SUBTREE_DEPTH_MIN)
		send_subtree(fs, request->command->id, directory);
	return NO_RESPONSE;
}

static void send_part(struct listing_writer *writer, uint32_t flags)
{
	writer->header.flags |= flags | (writer->fs->is_system_mount ? LISTING_SYSTEM : 0);
	send_message(writer->fs->server->output, MESSAGE_LISTING, &writer->header, sizeof writer->header,
	             buffer_front(&writer->entries), buffer_length(&writer->entries));
	writer->header.flags &= ~(uint32_t)LISTING_FIRST;
	buffer_free(&writer->entries);
}

/* Returns false if looking the name up in an open directory adds no watch. */
static bool may_take_watch(struct filesystem *fs, const struct inode *directory, const char *name,
                           uint32_t type)
{
	struct statx status;
	if (type != DT_REG ||
	    stat_file_with_flags(directory->descriptor, name, AT_STATX_DONT_SYNC, &status) != 0)
		return true;
	const struct inode *inode = inode_find_by_status(fs->inodes, &status);
	if (inode == NULL)
		return status.stx_nlink > 1;
	return inode->watch.id < 0 && (needs_own_watch(inode, &status) || needs_revalidation(inode));
}

/*
 * Looks a name up that no process has asked for. Such a lookup must not use up the watches and descriptors that
 * requested files need. Leaves `out` zeroed if the node has to ask, and returns the inode, if there is one.
 */
static struct inode *lookup_ahead(struct filesystem *fs, struct inode *directory, const char *name,
                                  uint32_t type, struct fuse_entry_out *out)
{
	if (is_watched_mount_point(fs->server->mount_points, directory, name) ||
	    open_inode(fs, directory) != 0 ||
	    (!has_spare_watches(fs->server->watch_budget) && may_take_watch(fs, directory, name, type)) ||
	    lookup_entry(fs, directory, name, out) != 0)
		*out = (struct fuse_entry_out){0};
	struct inode *inode = inode_find(fs->inodes, out->nodeid);
	if (inode == NULL)
		return NULL;
	inode->remote.is_in_directory_cache = true;
	/* Writes that the node has acknowledged may still be on their way. */
	if (inode->handles != NULL)
		out->attr_valid = 0;
	return inode;
}

static void write_entry(struct listing_writer *writer, const char *name, const struct snapshot_entry *found)
{
	char target[PATH_MAX];
	struct filesystem *fs = writer->fs;
	struct listed_entry entry = {.inode_number = found->inode_number,
	                             .cookie = found->cookie,
	                             .type = found->type,
	                             .name_length = (uint16_t)strlen(name)};
	bool is_dot = strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
	bool is_name_only = is_dot || (writer->is_sparse && found->type == DT_REG &&
	                               dentry_find(fs->inodes, writer->directory, name) == NULL);
	struct inode *inode =
		is_name_only ? NULL : lookup_ahead(fs, writer->directory, name, found->type, &entry.lookup);
	if (inode != NULL && S_ISLNK(inode->status.stx_mode) && inode->mount_point == NULL) {
		ssize_t length = readlinkat(inode->descriptor, "", target, sizeof target);
		entry.target_length = length > 0 ? (uint16_t)length : 0;
	}
	if (inode != NULL && inode->nlookup == 1 && inode->dentries.first != NULL &&
	    !has_spare_descriptors(fs))
		inode_close_descriptor(fs->inodes, &inode->descriptor);
	size_t size = get_listed_entry_size(&entry);
	struct listed_entry *written = memset(buffer_reserve(&writer->entries, size), 0, size);
	*written = entry;
	memcpy(written->text, name, entry.name_length);
	memcpy(written->text + entry.name_length + 1, target, entry.target_length);
	buffer_commit(&writer->entries, size);
	if (buffer_length(&writer->entries) >= PART_BYTES)
		send_part(writer, 0);
}

/* Adds the synthetic mount points that the local directory lacks. They can be looked up, but are not read. */
static void write_mount_points(struct listing_writer *writer)
{
	char path[PATH_MAX];
	const struct mount_point *cursor = NULL;
	if (open_inode(writer->fs, writer->directory) != 0 || !inode_path(writer->directory, path))
		return;
	for (const char *name;
	     (name = next_mount_point_name(writer->fs->server->mount_points, path, &cursor)) != NULL;)
		if (!snapshot_contains(&writer->directory->listing, name))
			write_entry(writer, name, &(struct snapshot_entry){0});
}

static bool read_directory(struct filesystem *fs, struct inode *directory, size_t names_max)
{
	struct statx status;
	if (!S_ISDIR(directory->status.stx_mode) || directory->mount_point != NULL ||
	    enter_directory(fs, directory) != 0 || !watch_inode(fs, directory) ||
	    check_directory_access(fs, directory, S_IROTH) != 0 ||
	    check_directory_access(fs, directory, S_IXOTH) != 0)
		return false;
	/* Without search permission, a missing name gives EACCES, not ENOENT. */
	if (stat_file(directory->descriptor, ".", &status) != 0 ||
	    refresh_snapshot(fs, directory, names_max) != 0)
		return false;
	invalidate_if_changed(fs, directory, &status);
	directory->remote.is_cached = true;
	return true;
}

bool send_listing(struct filesystem *fs, struct inode *directory, size_t names_max, enum listing_kind kind)
{
	size_t listable_count = count_listable_names(fs, kind != LIST_ON_DEMAND);
	names_max = MIN(names_max, MIN(listable_count, LISTING_NAMES_MAX));
	if (names_max == 0 || !read_directory(fs, directory, names_max))
		return false;
	bool is_sparse = kind == LIST_AHEAD_SPARSELY;
	const struct snapshot *names = &directory->listing;
	struct listing_writer writer = {fs, directory, {directory->nodeid, LISTING_FIRST, 0}, {0}, is_sparse};
	for (size_t i = 0; i < names->count; i += 1)
		write_entry(&writer, snapshot_name(names, &names->entries[i]), &names->entries[i]);
	write_mount_points(&writer);
	send_part(&writer, LISTING_LAST);
	directory->remote.is_in_directory_cache = true;
	directory->remote.listed_views |= current_view(fs);
	directory->remote.has_sparse_listing = is_sparse;
	directory->remote.listing_changes_left = (uint32_t)names->count + EXTRA_CHANGES_MAX;
	/* After reading a directory, the kernel requests its atime. */
	push_attributes(fs, directory);
	return true;
}

bool is_listed_by_name_only(const struct filesystem *fs, const struct inode *directory, const char *name)
{
	return directory->remote.has_sparse_listing && is_listed(fs, directory) &&
	       dentry_find(fs->inodes, directory, name) == NULL &&
	       snapshot_contains(&directory->listing, name);
}

void add_to_listing(struct filesystem *fs, struct inode *directory, const char *name)
{
	struct listing_writer writer = {fs, directory, {directory->nodeid, 0, 0}, {0}, false};
	if (open_inode(fs, directory) != 0 || check_directory_access(fs, directory, S_IXOTH) != 0)
		return;
	write_entry(&writer, name, &(struct snapshot_entry){.type = DT_REG});
	send_part(&writer, 0);
}
