/*
 * Handles READDIR and READDIRPLUS. Both are served from a snapshot of the directory's listing
 * (directory-snapshot.h). A request for offset 0 refreshes the snapshot.
 */
#include "readdir.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lookup.h"
#include "server/access/export-policy.h"
#include "server/cache/invalidation.h"
#include "server/cache/watches.h"
#include "server/inodes/inode-table.h"
#include "server/inodes/paths.h"
#include "server/tree/mount-points.h"
#include "server/tree/open-inode.h"

/*
 * Adds a directory's synthetic links to its snapshot. Unlike other synthetic entries, links are listed, because
 * programs search for a GPU driver with patterns.
 */
static void add_synthetic_links(struct filesystem *fs, const struct inode *directory,
                                struct snapshot *snapshot)
{
	char path[PATH_MAX];
	const struct mount_point *cursor = NULL;
	if (!inode_path(directory, path))
		return;
	for (const char *name;
	     (name = next_mount_point_name(fs->server->mount_points, path, &cursor)) != NULL;) {
		if (cursor->link_target == NULL || snapshot_contains(snapshot, name))
			continue;
		struct dirent entry = {.d_ino = UINT32_MAX, .d_type = DT_LNK};
		snprintf(entry.d_name, sizeof entry.d_name, "%s", name);
		snapshot_add(snapshot, &entry);
	}
}

int refresh_snapshot(struct filesystem *fs, struct inode *directory, size_t names_max)
{
	struct snapshot fresh = {0};
	watch_inode(fs, directory);
	/* Opening "." would require search permission, which a listing does not. */
	DIR *stream = opendir(proc_fd_path(directory).text);
	if (stream == NULL)
		return errno;
	const struct dirent *found;
	for (errno = 0; fresh.count <= names_max && (found = readdir(stream)) != NULL; errno = 0)
		snapshot_add(&fresh, found);
	int error = fresh.count > names_max ? EFBIG : errno;
	closedir(stream);
	add_synthetic_links(fs, directory, &fresh);
	if (error != 0) {
		snapshot_free(&fresh);
		return error;
	}
	fs->inodes->listed_name_count -= directory->listing.count;
	fs->inodes->listed_name_count += fresh.count;
	snapshot_replace(&directory->listing, &fresh);
	return 0;
}

/*
 * Writes the fuse_entry_out (the nodeid and attributes) for one name. If it is left zeroed, the kernel looks
 * the name up on demand.
 */
static void write_entry_out(struct filesystem *fs, struct inode *directory, const char *name,
                            struct fuse_entry_out *out)
{
	/* A lookup in an automounter's directory may wait for a mount. */
	bool needs_lookup = !directory->is_autofs && strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
	/* Reopen the directory, because looking up the earlier entries may have evicted its descriptor. */
	if (!needs_lookup || open_inode(fs, directory) != 0 ||
	    check_directory_access(fs, directory, S_IXOTH) != 0 ||
	    lookup_entry(fs, directory, name, out) != 0)
		*out = (struct fuse_entry_out){0};
}

int do_readdir(struct filesystem *fs, struct request *request, const struct fuse_read_in *in)
{
	struct inode *directory = request->inode;
	const struct snapshot *listing = &directory->listing;
	int error = enter_directory(fs, directory);
	if (error == 0)
		error = check_directory_access(fs, directory, S_IROTH);
	/* The kernel caches the listing too. */
	directory->remote.is_cached = true;
	if (error == 0 && (in->offset == 0 || listing->count == 0))
		error = refresh_snapshot(fs, directory, SIZE_MAX);
	if (error != 0)
		return error;
	/* The kernel would keep the listing until the mtime differs, but tar and rsync restore that. */
	if (directory->watch.id < 0)
		record_cached_content(directory);
	for (size_t index = snapshot_seek(listing, in->offset); index < listing->count; index += 1) {
		const struct snapshot_entry *listed = &listing->entries[index];
		const char *name = snapshot_name(listing, listed);
		struct fuse_dirent entry = {
			.ino = listed->inode_number, .off = listed->cookie, .type = listed->type};
		void *written = append_dirent(request, in, &entry, name);
		if (written == NULL)
			break;
		if (request->header->opcode == FUSE_READDIRPLUS)
			write_entry_out(fs, directory, name, written);
	}
	return 0;
}
