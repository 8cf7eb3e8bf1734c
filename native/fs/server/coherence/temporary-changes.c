/* Tells foreign changes from the node's own. A mistake can fail a command, so this is stricter than invalidation. */
#include "temporary-changes.h"

#include <sys/inotify.h>

#include "remote-changes.h"
#include "revalidation.h"
#include "server/access/pid-names.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"
#include "server/inodes/paths.h"
#include "server/tree/open-inode.h"

/*
 * Returns whether another process has caused an event. If the node has changed anything in this epoch, the event's
 * name proves nothing, because a file that the node has removed still causes events under its old name.
 */
static bool is_foreign_change(struct filesystem *fs, const struct inode *directory, const char *name,
                              uint32_t mask)
{
	struct statx current;
	if (fs->epochs->last_remote_change != fs->epochs->current)
		return true;
	const struct dentry *entry = dentry_find(fs->inodes, directory, name);
	const struct inode *known = entry != NULL ? entry->inode : NULL;
	if (stat_file_with_flags(directory->descriptor, name, AT_STATX_DONT_SYNC, &current) != 0)
		return known != NULL;
	if (known == NULL)
		return (mask & (IN_CREATE | IN_MOVED_TO)) != 0;
	return !is_same_file(&known->status, &current) || !is_unchanged(&known->status, &current);
}

void check_temporary_change(struct filesystem *fs, struct inode *directory, const char *name, uint32_t mask)
{
	char path[PATH_BYTES];
	/* A close changes nothing, and the file server's own may come long after the write. */
	if (mask & IN_CLOSE_WRITE || !has_pid_names(fs->server) || open_inode(fs, directory) != 0)
		return;
	if (is_foreign_change(fs, directory, name, mask) && entry_path(directory, name, path))
		record_foreign_change(fs->server, path);
}
