/*
 * Gives a new file the group of the file that it replaces, if the remote user namespace has a single ID. Programs
 * such as `sed -i` see only a substitute then, and would open the file to the user's primary group.
 *
 * A file replaces another by taking its name: either in one rename, or after the command has renamed the other
 * file to a backup (`sed -i.bak`, vim).
 */
#include "replacements.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "owner-changes.h"
#include "server/inodes/file-status.h"
#include "server/protocol/id-map.h"
#include "server/tree/open-inode.h"

static bool is_new_file(const struct request *request, const struct inode *inode)
{
	return inode->origin.is_new && inode->origin.creator == request->command->id;
}

static struct ownership get_ownership(const struct inode *inode)
{
	const struct statx *status = &inode->status;
	return (struct ownership){status->stx_uid, status->stx_gid, status->stx_mode,
	                          inode->access.shown_mode};
}

/* Only the root user can keep the owner as well. */
static void inherit_ownership(struct filesystem *fs, const struct request *request, struct inode *inode,
                              struct ownership old)
{
	struct statx status;
	inode->origin.is_new = false;
	if (open_inode(fs, inode) != 0 || stat_file(inode->descriptor, "", &status) != 0) {
		notify_about_ownership(request, inode, "cannot preserve the group of");
		return;
	}
	uid_t user = fs->server->ids->own_ids[USER_ID] == 0 ? old.user : status.stx_uid;
	/* Locally, a plain `mv` would not change the group, so success needs a notice too. */
	if (user != status.stx_uid || old.group != status.stx_gid) {
		bool is_kept = fchownat(inode->descriptor, "", user, old.group, AT_EMPTY_PATH) == 0;
		notify_about_ownership(request, inode,
		                       is_kept ? "kept the previous group of"
		                               : "cannot preserve the group of");
	}
	/* The owner's permissions that were shown for another user's file are substitutes too (ownership.c). */
	if (status.stx_mode == old.shown_mode && (old.mode ^ old.shown_mode) & S_IRWXU)
		chmod(proc_fd_path(inode).text, (status.stx_mode & 077) | (old.mode & S_IRWXU));
}

static void inherit_from_backup(struct filesystem *fs, const struct request *request, struct inode *inode,
                                const struct inode *directory, const char *name)
{
	struct vacated_names *names = fs->vacated_names;
	for (size_t age = 1; age <= VACATED_NAMES_MAX && age <= names->count; age += 1) {
		struct vacated_name *each = &names->ring[(names->count - age) % VACATED_NAMES_MAX];
		if (each->command == request->command->id && each->directory == directory->nodeid &&
		    strcmp(each->name, name) == 0) {
			each->directory = 0;
			inherit_ownership(fs, request, inode, each->ownership);
			return;
		}
	}
}

void keep_replaced_group(struct filesystem *fs, const struct request *request, struct inode *inode,
                         const struct inode *directory, const char *name, const struct inode *replaced)
{
	if (!is_single_id(fs->server->ids) || !is_new_file(request, inode))
		return;
	if (replaced == NULL)
		inherit_from_backup(fs, request, inode, directory, name);
	else if (S_ISREG(replaced->status.stx_mode))
		inherit_ownership(fs, request, inode, get_ownership(replaced));
}

void record_vacated_name(struct filesystem *fs, const struct request *request, const struct inode *inode,
                         const char *name)
{
	if (!is_single_id(fs->server->ids) || is_new_file(request, inode) || !S_ISREG(inode->status.stx_mode))
		return;
	struct vacated_name *added = &fs->vacated_names->ring[fs->vacated_names->count++ % VACATED_NAMES_MAX];
	*added = (struct vacated_name){.command = request->command->id,
	                               .directory = request->inode->nodeid,
	                               .ownership = get_ownership(inode)};
	snprintf(added->name, sizeof added->name, "%s", name);
}
