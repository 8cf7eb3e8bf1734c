/* Checks each kind of access against the export policy. */
#include "export-policy.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "path-access.h"
#include "policy-control.h"
#include "server/cache/invalidation.h"
#include "server/inodes/file-status.h"
#include "server/protocol/control.generated.h"

enum { RESTRICTING_KINDS = 1 << RULE_SECRET | 1 << RULE_READ_ONLY | 1 << RULE_PRIVATE };

/* An open inode, as the policy sees it. */
struct subject {
	char path[PATH_MAX];
	struct statx status;
	struct access access;
};

/*
 * Fills in `subject` for an open inode. The status is read again, because inotify does not report every change of the
 * mode.
 */
static void examine(struct filesystem *fs, const struct inode *inode, struct subject *subject)
{
	inode_path(inode, subject->path);
	if (stat_file_with_flags(inode->descriptor, "", AT_STATX_DONT_SYNC, &subject->status) != 0)
		subject->status = inode->status;
	subject->access = find_access(fs, subject->path, &subject->status);
}

/* Applies the additional restrictions for a local user who is root. `permission` is S_IROTH or S_IXOTH. */
static bool is_denied_to_root(const struct filesystem *fs, const struct access *access,
                              const struct statx *status, mode_t permission)
{
	return (status->stx_mode & permission) == 0 && access->area != AREA_WORKING &&
	       !(access->area == AREA_OTHER && status->stx_uid == 0) && getuid() == 0 &&
	       !is_created_remotely(fs, status);
}

/* Updates the hints, and returns true if the file can be read only with --allow. */
static bool set_access_hints(struct filesystem *fs, struct inode *inode, const struct subject *subject)
{
	const struct access *access = &subject->access;
	bool is_protected = access->is_unreadable || is_denied_to_root(fs, access, &subject->status, S_IROTH);
	bool is_private = is_protected || is_owner_only(subject->status.stx_mode);
	inode->access.grant_tags = access->grant_tags;
	fs->grants->tags |= access->grant_tags;
	if (S_ISREG(subject->status.stx_mode))
		set_inode_hints(fs, inode,
		                (inode->remote.hints & ~(uint32_t)(HINT_PROTECTED | HINT_PRIVATE)) |
		                        (is_protected ? HINT_PROTECTED : 0) |
		                        (is_private ? HINT_PRIVATE : 0));
	return is_protected;
}

void update_access_hints(struct filesystem *fs, struct inode *inode)
{
	struct subject subject;
	if (!S_ISREG(inode->status.stx_mode) || inode->descriptor < 0)
		return;
	examine(fs, inode, &subject);
	set_access_hints(fs, inode, &subject);
}

bool may_prefetch(struct filesystem *fs, struct inode *inode)
{
	update_access_hints(fs, inode);
	return inode->descriptor >= 0 && (inode->remote.hints & HINT_PRIVATE) == 0;
}

int check_read(struct filesystem *fs, struct inode *inode)
{
	struct subject subject;
	examine(fs, inode, &subject);
	if (!set_access_hints(fs, inode, &subject) || subject.access.is_allowed)
		return 0;
	return refuse(fs->refusal, EACCES, ACTION_READ, subject.path);
}

int check_directory_access(struct filesystem *fs, const struct inode *directory, mode_t permission)
{
	struct subject subject;
	if ((directory->status.stx_mode & permission) != 0 || getuid() != 0)
		return 0;
	examine(fs, directory, &subject);
	const struct access *access = &subject.access;
	bool is_allowed = access->is_allowed ||
	                  (permission == S_IXOTH && (access->match.kinds_below & 1 << RULE_ALLOW) != 0);
	return !is_allowed && is_denied_to_root(fs, access, &subject.status, permission) ? EACCES : 0;
}

int check_write(struct filesystem *fs, const struct inode *inode)
{
	struct subject subject;
	examine(fs, inode, &subject);
	const struct access *access = &subject.access;
	if (access->area == AREA_SYSTEM)
		return EROFS;
	/* An owner-only directory protects the files in it, but programs may add their own. */
	bool is_protected = access->is_unchangeable ||
	                    (access->is_private && !S_ISDIR(subject.status.stx_mode)) ||
	                    is_denied_to_root(fs, access, &subject.status, S_IROTH);
	return is_protected && !access->is_allowed ? refuse(fs->refusal, EACCES, ACTION_CHANGE, subject.path)
	                                           : 0;
}

static bool has_set_id_bit(mode_t mode)
{
	return !S_ISDIR(mode) && (mode & (S_ISUID | S_ISGID)) != 0;
}

/* Returns true if protected paths lead through this one, so that moving or replacing it would affect them. */
static bool is_protected_ancestor(const struct access *access)
{
	return (access->match.kinds_below & RESTRICTING_KINDS) != 0 && !access->is_allowed;
}

/*
 * Returns true for a directory whose mode and owner must not change, because a protected path leads through it. The
 * agent must be able to search a directory above a protected path for links, and no other account may get to read or
 * replace what is below.
 */
static bool has_fixed_access(const struct subject *subject)
{
	return S_ISDIR(subject->status.stx_mode) && is_protected_ancestor(&subject->access);
}

int check_access_change(struct filesystem *fs, const struct inode *inode)
{
	struct subject subject;
	examine(fs, inode, &subject);
	return has_fixed_access(&subject) ? refuse(fs->refusal, EACCES, ACTION_CHANGE_ACCESS, subject.path)
	                                  : 0;
}

/*
 * Returns true if `mode` is a harmless first mode for a directory that the node has created. `install -d` and `cp -a`
 * create a directory first, and then give it a mode such as 0755.
 */
static bool is_initial_mode(const struct filesystem *fs, const struct statx *status, mode_t mode)
{
	return is_created_remotely(fs, status) && (mode & (S_IRWXU | S_IWOTH)) == S_IRWXU;
}

int check_mode_change(struct filesystem *fs, const struct inode *inode, mode_t mode)
{
	struct subject subject;
	examine(fs, inode, &subject);
	mode_t old_mode = subject.status.stx_mode;
	if (has_fixed_access(&subject) && ((mode ^ old_mode) & 01777) != 0 &&
	    !is_initial_mode(fs, &subject.status, mode))
		return refuse(fs->refusal, EACCES, ACTION_CHANGE_ACCESS, subject.path);
	if ((mode & ~old_mode & 06077) == 0 || subject.access.is_allowed)
		return 0;
	if (has_set_id_bit((old_mode & S_IFMT) | (mode & 07777)))
		return refuse(fs->refusal, EPERM, ACTION_SET_ID, subject.path);
	return subject.access.is_private && (mode & ~old_mode & 077) != 0
	               ? refuse(fs->refusal, EACCES, ACTION_CHANGE, subject.path)
	               : 0;
}

int check_entry_change(struct filesystem *fs, const struct inode *directory, const char *name)
{
	char path[PATH_BYTES];
	struct statx status;
	entry_path(directory, name, path);
	struct access access = find_access(fs, path, NULL);
	bool is_top_level = access.match.path_depth == 1;
	if (access.area == AREA_SYSTEM || (is_top_level && is_system_path(path)))
		return EROFS;
	if (access.is_allowed)
		return 0;
	if (access.is_unchangeable)
		return refuse(fs->refusal, EACCES, ACTION_CHANGE, path);
	int error = getuid() == 0 ? check_write(fs, directory) : 0;
	if (error != 0 || !(access.is_guarded || is_protected_ancestor(&access) || getuid() == 0) ||
	    stat_file_with_flags(directory->descriptor, name, AT_STATX_DONT_SYNC, &status) != 0)
		return error;
	access = find_access(fs, path, &status);
	bool is_directory = S_ISDIR(status.stx_mode);
	bool is_protected = (access.is_private && !is_directory) ||
	                    (S_ISLNK(status.stx_mode) && is_protected_ancestor(&access)) ||
	                    is_denied_to_root(fs, &access, &status, is_directory ? S_IXOTH : S_IROTH);
	return is_protected ? refuse(fs->refusal, EACCES, ACTION_CHANGE, path) : 0;
}

/*
 * Checks that a symlink, or a directory that already has content, may appear at `path`. It could supply a
 * start-up file. It could also redirect a path of --allow, whose links the agent resolves.
 */
static int check_redirection(struct refusal *refusal, const char *path, const struct access *access)
{
	const struct rule_match *match = &access->match;
	bool leads_to_allowed = access->is_allowed ? match->outermost_allow_depth == match->path_depth
	                                           : (match->kinds_below & 1 << RULE_ALLOW) != 0;
	if (!leads_to_allowed && !is_protected_ancestor(access))
		return 0;
	return refuse(refusal, EACCES, ACTION_REPLACE, path);
}

int check_creation(struct filesystem *fs, const struct inode *directory, const char *name, mode_t mode)
{
	char path[PATH_BYTES];
	if (!S_ISLNK(mode) && !has_set_id_bit(mode))
		return 0;
	entry_path(directory, name, path);
	struct access access = find_access(fs, path, NULL);
	if (S_ISLNK(mode))
		return check_redirection(fs->refusal, path, &access);
	return access.is_allowed ? 0 : refuse(fs->refusal, EPERM, ACTION_SET_ID, path);
}

int check_move(struct filesystem *fs, const char *from, const struct statx *status, const char *to)
{
	struct access source = find_access(fs, from, status);
	struct access destination = find_access(fs, to, NULL);
	bool is_directory = S_ISDIR(status->stx_mode);
	bool is_protected =
		source.is_unchangeable || (is_directory ? is_protected_ancestor(&source) : source.is_private);
	if (is_protected && !source.is_allowed)
		return refuse(fs->refusal, EACCES, ACTION_CHANGE, from);
	int error = is_directory || S_ISLNK(status->stx_mode)
	                    ? check_redirection(fs->refusal, to, &destination)
	                    : 0;
	if (error != 0)
		return error;
	/* The owner-only files in a directory would lose their protection. */
	if (is_directory && source.is_guarded && !source.is_allowed &&
	    !(destination.is_guarded && is_created_remotely(fs, status)))
		return EXDEV;
	/* Files that end up in a working directory below the destination would come under looser rules too. */
	bool keeps_area =
		source.area == destination.area &&
		(source.area == AREA_WORKING || !(destination.match.kinds_below & 1 << RULE_WORKING));
	return keeps_area || (getuid() != 0 && source.area != AREA_SYSTEM) ? 0 : EXDEV;
}
