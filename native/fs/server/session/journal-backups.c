/* Keeps copies of the files that a recipe command replaces, so that an incremental build can be rolled back too. */
#include "journal-backups.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "memory.h"
#include "server/access/ownership.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"
#include "server/runtime/blocking-call.h"
#include "server/tree/open-inode.h"

/*
 * Returns true if a backup could restore the file. A new file with the same content, mode, group and mtime must be
 * able to stand for the original.
 */
static bool is_restorable(const struct statx *status)
{
	return (status->stx_mode & ~0777) == S_IFREG && status->stx_nlink == 1 &&
	       status->stx_uid == geteuid();
}

static bool reserve_backup(struct journal *journal, const struct statx *status)
{
	uint64_t bytes = sizeof(struct backup) + status->stx_size;
	pthread_mutex_lock(&journal->lock);
	bool is_reserved = find_journal_entry(journal, status) == NULL &&
	                   bytes <= BACKUP_BYTES_MAX - journal->backup_bytes;
	journal->backup_bytes += is_reserved ? (size_t)bytes : 0;
	pthread_mutex_unlock(&journal->lock);
	return is_reserved;
}

static bool read_content(const char *fd_path, struct backup *backup)
{
	size_t size = (size_t)backup->status.stx_size;
	struct statx after;
	int file = open(fd_path, O_RDONLY | O_NOATIME | O_NONBLOCK | O_CLOEXEC);
	if (file < 0)
		return false;
	bool is_complete = read(file, backup->content, size) == (ssize_t)size &&
	                   stat_file(file, "", &after) == 0 && after.stx_size == size &&
	                   is_same_time(&after.stx_ctime, &backup->status.stx_ctime);
	close(file);
	return is_complete;
}

struct backup *read_backup(struct filesystem *fs, struct journal *journal, const struct statx *status,
                           const char *path)
{
	if (!is_restorable(status) || path[0] != '/' || !reserve_backup(journal, status))
		return NULL;
	struct inode *inode = inode_find_by_status(fs->inodes, status);
	if (inode == NULL || open_inode(fs, inode) != 0 || inode->dentries.first == NULL ||
	    has_exported_xattrs(proc_fd_path(inode).text))
		return NULL;
	struct backup *backup = allocate(1, sizeof *backup + (size_t)status->stx_size);
	backup->status = *status;
	backup->directory = inode->dentries.first->directory->status;
	strcpy(backup->path, path);
	/* A stand-in may free the inode. */
	struct fd_path source = proc_fd_path(inode);
	if (BLOCKING_CALL(fs, read_content(source.text, backup)))
		return backup;
	free(backup);
	return NULL;
}
