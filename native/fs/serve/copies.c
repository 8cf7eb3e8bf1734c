/*
 * Preserves the real owner, group and mode of a file that a remote program copies or rewrites, if the remote
 * user namespace has a single ID. The program sees only substitutes then, so the file server must recognize the
 * original itself. A new or truncated file whose creator has set its mode or owner is taken to be a copy of:
 *
 *   - the file with the same modification time and mode (`cp -p`, `mv`, `rsync -a`, `gzip`),
 *   - the file that it is renamed over, if it has that file's mode or owner (`sed -i`), or
 *   - its backup with the same mode, NAME~ (vim, Emacs).
 */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "request.h"

void start_copy(const struct request *request, struct inode *inode, enum copy_start start)
{
	inode->identity.copy = (struct copy_state){.start = start, .command = request->command->id};
}

bool is_creator(const struct request *request, const struct inode *inode)
{
	return inode->identity.copy.start != COPY_NONE &&
	       inode->identity.copy.command == request->command->id;
}

/* Returns true if the inode may be a copy whose original is still unknown, and then reads its status. */
static bool may_be_copy(const struct filesystem *fs, const struct request *request, const struct inode *inode,
                        struct statx *status)
{
	const struct copy_state *state = &inode->identity.copy;
	/* rsync leaves the mode of a directory alone if it is right. Symlinks have no mode. */
	bool has_copied_attributes =
		state->has_set_owner || state->has_set_mode || !S_ISREG(inode->cached_attributes.stx_mode);
	return is_single_id(&fs->server->identity.ids) && is_creator(request, inode) &&
	       !state->has_found_original && has_copied_attributes &&
	       stat_file(inode->descriptor, "", status) == 0;
}

/* Gives a copy the ownership of its original, as far as the local user may. */
static void adopt(struct filesystem *fs, const struct request *request, struct inode *copy,
                  const struct statx *status, struct ownership original)
{
	const struct id_map *ids = &fs->server->identity.ids;
	const int flags = AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW;
	uid_t user = ids->own_ids[USER_ID] == 0 ? original.user : status->stx_uid;
	gid_t group = ids->own_ids[USER_ID] == 0 || is_in_group(ids, original.group) ? original.group
	                                                                             : status->stx_gid;
	copy->identity.copy.has_found_original = true;
	if ((status->stx_mode & 0700) != (original.mode & 0700) && !S_ISLNK(status->stx_mode))
		chmod(proc_fd_path(copy).text, (status->stx_mode & 07077) | (original.mode & 0700));
	if ((user != status->stx_uid || group != status->stx_gid) &&
	    fchownat(copy->descriptor, "", user, group, flags) < 0)
		notify_about_ownership(request, copy, "cannot preserve the owner and group of");
}

/*
 * Programs skip the chown if the IDs look the same. Without one, it is unknown whether a copy is meant to have
 * the group of its original or its current one. Returns the likelier one, and tells the user.
 */
static uint32_t choose_group(struct filesystem *fs, const struct request *request, const struct statx *status,
                             uint32_t original_group)
{
	const struct id_map *ids = &fs->server->identity.ids;
	uint32_t own_group = ids->own_ids[GROUP_ID];
	if (request->inode->identity.copy.has_set_owner || status->stx_gid == own_group ||
	    status->stx_gid == original_group || !is_in_group(ids, original_group))
		return original_group;
	notify_about_ownership(request, request->inode, "had to guess the group of");
	return original_group == own_group ? status->stx_gid : original_group;
}

static bool has_shown_mode(const struct inode *original, const struct statx *status)
{
	return original != NULL &&
	       ((original->identity.shown_mode ^ status->stx_mode) & (S_IFMT | 0777)) == 0;
}

static const struct inode *find_backup(const struct filesystem *fs, const struct dentry *entry)
{
	char name[NAME_MAX + 2];
	snprintf(name, sizeof name, "%s~", entry->name);
	const struct dentry *backup = dentry_find(&fs->inodes, entry->directory, name);
	return backup == NULL ? NULL : backup->inode;
}

void restore_copied_ownership(struct filesystem *fs, const struct request *request, uint32_t valid)
{
	struct inode *inode = request->inode;
	struct copy_state *state = &inode->identity.copy;
	const struct dentry *entry = inode->dentries;
	struct statx status;
	struct ownership original;
	enum original_match match = ORIGINAL_NONE;
	state->has_set_owner |= (valid & (FATTR_UID | FATTR_GID)) != 0;
	state->has_set_mode |= (valid & FATTR_MODE) != 0;
	state->has_set_mtime |= (valid & (FATTR_MTIME | FATTR_MTIME_NOW)) == FATTR_MTIME;
	if (!may_be_copy(fs, request, inode, &status))
		return;
	/* The file must not count as its own original. */
	originals_remove(&inode->identity.originals);
	if (state->has_set_mtime)
		match = originals_find(&fs->server->identity.originals, &status,
		                       entry == NULL ? "" : entry->name,
		                       state->has_set_owner && status.stx_mtime.tv_nsec == 0, &original);
	/* A file that is rewritten in place keeps its ownership, and its backup is the copy. */
	bool may_be_edited = entry != NULL && state->start == COPY_CREATED && !state->has_set_mtime;
	const struct inode *backup = may_be_edited ? find_backup(fs, entry) : NULL;
	if (match == ORIGINAL_FOUND) {
		original.group = choose_group(fs, request, &status, original.group);
		adopt(fs, request, inode, &status, original);
	} else if (match == ORIGINAL_AMBIGUOUS) {
		notify_about_ownership(request, inode, "cannot preserve the owner and group of");
	} else if (has_shown_mode(backup, &status)) {
		adopt(fs, request, inode, &status, get_ownership(&backup->cached_attributes));
	}
}

void restore_replaced_ownership(struct filesystem *fs, const struct request *request, struct inode *inode,
                                const struct inode *replaced)
{
	struct statx status;
	if (inode == NULL || replaced == NULL || inode->identity.copy.start != COPY_CREATED ||
	    !S_ISREG(inode->cached_attributes.stx_mode) || !may_be_copy(fs, request, inode, &status))
		return;
	struct ownership original = get_ownership(&replaced->cached_attributes);
	bool has_same_mode = has_shown_mode(replaced, &status);
	original.mode = has_same_mode ? original.mode : status.stx_mode;
	if (has_same_mode || inode->identity.copy.has_set_owner)
		adopt(fs, request, inode, &status, original);
}
