/*
 * Sets the owner and mode of new files, handles chown(2), and clears setuid and setgid bits.
 *
 * Gives a new file the group of the file that it replaces, if the remote user namespace has a single ID. Programs
 * such as `sed -i` see only a substitute then, and would open the file to the user's primary group.
 *
 * A file replaces another by taking its name: either in one rename, or after the command has renamed the other
 * file to a backup (`sed -i.bak`, vim).
 */
#include "owner-changes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "server/access/export-policy.h"
#include "server/inodes/file-status.h"
#include "server/protocol/control.generated.h"
#include "server/protocol/id-map.h"
#include "server/runtime/blocking-call.h"
#include "server/runtime/output.h"
#include "server/tree/open-inode.h"
#include "wire/xattr-names.h"

/* The argument with which chown(2) leaves an ID as it is. */
#define UNCHANGED ((uint32_t)-1)

mode_t apply_umask(const struct inode *directory, mode_t mode, mode_t mask)
{
	return getxattr(proc_fd_path(directory).text, DEFAULT_ACL_NAME, NULL, 0) > 0 ? mode
	                                                                             : mode & ~(mask & 0777);
}

/* Changes a file's owner and group, without following a symlink. Returns 0 or an errno value. */
static int change_owner(int descriptor, const char *name, uid_t user, gid_t group)
{
	return fchownat(descriptor, name, user, group, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW) < 0 ? errno : 0;
}

void chown_to_creator(struct filesystem *fs, const struct request *request, int descriptor, const char *name)
{
	struct id_map *ids = fs->server->ids;
	uint32_t user = request->header->uid, group = request->header->gid;
	if (ids->own_ids[USER_ID] != 0 || (user == 0 && group == ids->own_ids[GROUP_ID]) ||
	    !to_local_id(ids, USER_ID, &user) || !to_local_id(ids, GROUP_ID, &group))
		return;
	/* In a setgid directory, the file inherits the directory's group. */
	if (request->inode->status.stx_mode & S_ISGID)
		group = UNCHANGED;
	/*
	 * Ignore a failure, because the file has been created anyway. The filesystem does not store owners, or is
	 * an NFS export with root_squash.
	 */
	change_owner(descriptor, name, user, group);
}

static bool changes_ids(const struct statx *status, uint32_t user, uint32_t group)
{
	return (user != UNCHANGED && user != status->stx_uid) ||
	       (group != UNCHANGED && group != status->stx_gid);
}

/*
 * Handles a chown to the single UID or GID, which may be meant literally or stand for any other ID. So the file
 * keeps its IDs, and the user is told. A request that would change just one ID fails. Returns 0 or an errno value.
 */
static int check_ambiguous_chown(struct id_map *ids, const struct request *request, uint32_t user,
                                 uint32_t group)
{
	const struct statx *status = &request->inode->status;
	bool sets_both_ids = user != UNCHANGED && group != UNCHANGED;
	bool is_change = changes_ids(status, user, group);
	bool may_be_change = group != UNCHANGED && ids->has_shown_other_group;
	/* If a file that is being written, or its source, has a substitute, then opening it has caused a notice. */
	bool is_being_written = request->inode->origin.is_remote && request->inode->handles != NULL;
	if (is_being_written || (!is_change && !may_be_change))
		return 0;
	notify_about_ownership(request, request->inode, "kept the owner and group of");
	return is_change && !sets_both_ids ? EINVAL : 0;
}

int set_owner(struct filesystem *fs, const struct request *request, const struct fuse_setattr_in *in)
{
	struct id_map *ids = fs->server->ids;
	int descriptor = request->inode->descriptor;
	uint32_t user = in->valid & FATTR_UID ? in->uid : UNCHANGED;
	uint32_t group = in->valid & FATTR_GID ? in->gid : UNCHANGED;
	/*
	 * An empty SETATTR is either chown(-1, -1), or precedes a write that clears the setuid bit. That write is
	 * allowed even where the chown is not.
	 */
	if (user == UNCHANGED && group == UNCHANGED) {
		int error = in->valid != 0 ? 0 : BLOCKING_CALL(fs, change_owner(descriptor, "", user, group));
		return error == EPERM ? 0 : error;
	}
	if ((user != UNCHANGED && !to_local_id(ids, USER_ID, &user)) ||
	    (group != UNCHANGED && !to_local_id(ids, GROUP_ID, &group)))
		return EINVAL;
	uint32_t own_user = ids->own_ids[USER_ID];
	if (is_single_id(ids) && (own_user == 0 || own_user == request->inode->status.stx_uid)) {
		int error = check_ambiguous_chown(fs->server->ids, request, user, group);
		if (error != 0)
			return error;
		/* The call still updates the ctime, and clears the setuid and setgid bits. */
		user = group = UNCHANGED;
	}
	int error = changes_ids(&request->inode->status, user, group)
	                    ? check_access_change(fs, request->inode)
	                    : 0;
	return error != 0 ? error : BLOCKING_CALL(fs, change_owner(descriptor, "", user, group));
}

void notify_about_ownership(const struct request *request, const struct inode *inode, const char *action)
{
	char path[PATH_MAX];
	struct command *command = request->command;
	if (command->is_running && !atomic_exchange(&command->has_ownership_notice, true))
		send_to_agent(0,
		              EVENT_ADVICE " %u %s %s, because the node maps only your own UID and GID; "
		                           "set up uidmap there (see NODE REQUIREMENTS in man dsh)",
		              command->id, action, inode_path(inode, path) ? path : "a file");
}

void clear_setid_bits(struct filesystem *fs, const struct request *request)
{
	char path[PATH_MAX];
	const struct inode *inode = request->inode;
	struct statx status;
	if (fs->server->ids->own_ids[USER_ID] != 0 || stat_file(inode->descriptor, "", &status) != 0 ||
	    !has_setid_bits(&status))
		return;
	/* Locally, a write by root keeps the bits. But a node that could do that could plant a setuid program. */
	mode_t mode = status.stx_mode & 07777 & ~get_setid_bits(&status);
	if (BLOCKING_CALL(fs, chmod(proc_fd_path(inode).text, mode)) == 0 && request->header->uid == 0 &&
	    inode_path(inode, path))
		notify_command(request->command,
		               "cleared the setuid and setgid bits of %s, because a remote "
		               "command changed it; set them again locally",
		               path);
}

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

/*
 * Gives a new file the group and the owner's permissions of the file that it replaces. Only the root user can keep
 * the owner as well.
 */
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
		chmod(proc_fd_path(inode).text, (status.stx_mode & 077u) | (old.mode & S_IRWXU));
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
