/*
 * Records requests in their command's journal. It compares the files that a request addresses before and after the
 * handler has run, so the handlers know nothing about journals.
 */
#include "journal-requests.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "journal-backups.h"
#include "server/access/policy-control.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"
#include "server/operations/handlers.h"
#include "server/tree/open-inode.h"

/* A file that a request addresses. */
struct operand {
	/* The file itself if `name` is empty, and otherwise its directory. NULL if there is no such file. */
	struct inode *inode;
	const char *name;
	char path[PATH_BYTES];
	/* The file's status before and after the request. `stx_nlink` is 0 if no name leads to the file. */
	struct statx before;
	struct statx after;
	struct backup *backup;
};

/* A request that changes files. */
struct change {
	/* The file that is changed, linked, removed or renamed. */
	struct operand source;
	/* The name that is created or replaced. */
	struct operand target;
	/* True if a status or a path could not be determined. */
	bool is_uncertain;
};

static void set_operand(struct operand *operand, struct inode *inode, const char *name)
{
	operand->inode = inode;
	operand->name = name;
}

static void find_operands(struct inode_table *inodes, const struct request *request,
                          const struct decoded_request *in, struct change *change)
{
	switch (in->header.opcode) {
	case FUSE_LINK:
		set_operand(&change->source, inode_find(inodes, in->link.oldnodeid), "");
		/* fall through */
	case FUSE_CREATE:
	case FUSE_MKNOD:
	case FUSE_MKDIR:
	case FUSE_SYMLINK:
		set_operand(&change->target, request->inode, in->name);
		break;
	case FUSE_RENAME:
	case FUSE_RENAME2:
		set_operand(&change->target, inode_find(inodes, in->rename.new_directory),
		            in->rename.new_name);
		/* fall through */
	case FUSE_UNLINK:
	case FUSE_RMDIR:
		set_operand(&change->source, request->inode, in->name);
		break;
	default:
		set_operand(&change->source, request->inode, "");
	}
}

/* Reads an operand's status. Returns false if it is unknown whether the file exists. */
static bool read_status(struct filesystem *fs, const struct operand *operand, struct statx *status)
{
	if (operand->inode == NULL)
		return true;
	int error = open_inode(fs, operand->inode);
	/* A name may lead to another filesystem, which could hang. */
	int flags = operand->name[0] == '\0' ? 0 : AT_STATX_DONT_SYNC;
	if (error == 0)
		error = stat_file_with_flags(operand->inode->descriptor, operand->name, flags, status);
	if (error != 0)
		status->stx_nlink = 0;
	return error == 0 || error == ENOENT;
}

static bool inspect_operand(struct filesystem *fs, struct operand *operand)
{
	if (!read_status(fs, operand, &operand->before))
		return false;
	if (operand->inode == NULL)
		return true;
	if (operand->name[0] != '\0')
		return entry_path(operand->inode, operand->name, operand->path);
	inode_path(operand->inode, operand->path);
	return true;
}

/*
 * Checks that the command has created the operand. A file without a name disappears with the command, so changing it
 * needs no rollback.
 */
static void expect_own_operand(struct journal *journal, const struct operand *operand)
{
	if (operand->before.stx_nlink > 0)
		expect_own_file(journal, &operand->before, operand->path);
}

/* Catches a process that has appended while the request ran, as far as the size reveals that. */
static void expect_size(struct journal *journal, const struct operand *operand, uint64_t size_max)
{
	if (operand->after.stx_nlink > 0 && operand->after.stx_size > size_max)
		set_obstacle(journal, "another process has changed %s", operand->path);
}

static void record_file_change(struct journal *journal, const struct decoded_request *in,
                               const struct operand *file)
{
	uint64_t size = file->before.stx_size;
	expect_own_operand(journal, file);
	/* A file that is restored in place would keep the attribute. */
	if (in->header.opcode == FUSE_SETXATTR)
		for (const struct backup *each = journal->backups; each != NULL; each = each->next)
			if (is_same_file(&each->status, &file->before))
				set_obstacle(journal, "it has changed %s, which it did not create",
				             file->path);
	if (in->header.opcode == FUSE_WRITE) {
		uint64_t end = (in->write.is_append ? size : in->write.offset) + in->write.size;
		expect_size(journal, file, end > size ? end : size);
	}
	update_entries(journal, &file->after);
}

static void record_creation(struct journal *journal, const struct change *change)
{
	const struct operand *target = &change->target;
	if (change->source.inode != NULL)
		expect_own_operand(journal, &change->source);
	else if (S_ISREG(target->after.stx_mode))
		expect_size(journal, target, 0);
	if (target->after.stx_nlink == 0)
		set_obstacle(journal, "another process has moved or removed %s", target->path);
	update_entries(journal, &target->after);
	add_entry(journal, target->path, &target->after);
}

static void record_removal(struct journal *journal, const struct operand *operand)
{
	expect_own_operand(journal, operand);
	remove_entry(journal, operand->path);
}

static void record_rename(struct journal *journal, const struct decoded_request *in,
                          const struct change *change)
{
	const struct operand *source = &change->source, *target = &change->target;
	bool is_exchange = (in->rename.flags & RENAME_EXCHANGE) != 0;
	/* Renaming one hard link onto another link to the same file changes nothing. */
	if (target->before.stx_nlink > 0 && is_same_file(&source->before, &target->before))
		return;
	expect_own_file(journal, &source->before, source->path);
	if (is_exchange)
		expect_own_file(journal, &target->before, target->path);
	else if (target->before.stx_nlink > 0)
		record_removal(journal, target);
	if (S_ISREG(target->after.stx_mode))
		expect_size(journal, target, source->before.stx_size);
	rename_entries(journal, source->path, target->path, is_exchange);
	update_entries(journal, &source->after);
	update_entries(journal, &target->after);
}

static void record_change(struct journal *journal, const struct decoded_request *in,
                          const struct change *change, int error)
{
	const struct operand *source = &change->source, *target = &change->target;
	bool has_source_name = source->inode != NULL && source->name[0] != '\0';
	/* A change to a file may fail halfway, and so may a creation, unless another process had the name first. */
	bool is_file_change = !has_source_name && target->inode == NULL;
	bool is_partial_creation = !has_source_name && error != EEXIST && error != ESTALE &&
	                           target->before.stx_nlink == 0 && target->after.stx_nlink > 0;
	if (error > 0 && !is_file_change && !is_partial_creation)
		return;
	if (change->is_uncertain)
		set_obstacle(journal, "dsh could not follow one of its changes");
	else if (is_file_change)
		record_file_change(journal, in, source);
	else if (!has_source_name)
		record_creation(journal, change);
	else if (target->inode == NULL)
		record_removal(journal, source);
	else
		record_rename(journal, in, change);
}

/*
 * Opens and returns the inode of a file that has other names than the operand, or returns NULL. Removing one name
 * changes the ctime of all.
 */
static struct inode *open_linked_file(struct filesystem *fs, const struct operand *operand)
{
	bool has_other_names = operand->before.stx_nlink > 1 && !S_ISDIR(operand->before.stx_mode);
	struct inode *inode = has_other_names ? inode_find_by_status(fs->inodes, &operand->before) : NULL;
	return inode != NULL && open_inode(fs, inode) == 0 ? inode : NULL;
}

/*
 * Reads a backup of an operand that the request may truncate, remove or replace. A file that is only written to gets
 * no backup, because it is often a log that other commands append to.
 */
static void back_up_operand(struct filesystem *fs, uint32_t opcode, struct journal *journal,
                            struct operand *operand)
{
	if (opcode == FUSE_OPEN || opcode == FUSE_SETATTR || opcode == FUSE_UNLINK || opcode == FUSE_RENAME ||
	    opcode == FUSE_RENAME2)
		operand->backup = read_backup(fs, journal, &operand->before, operand->path);
}

/*
 * Adds a backup to the journal if its request has succeeded, and frees it otherwise. The agent rewrites a file that
 * has a backup, so only a change that the export policy has permitted may add one.
 */
static void settle_backup(struct journal *journal, struct backup *backup, int error)
{
	if (backup == NULL || error != 0) {
		free(backup);
		return;
	}
	backup->next = journal->backups;
	journal->backups = backup;
	add_entry(journal, backup->path, &backup->status);
}

static int observe_change(struct filesystem *fs, struct request *request, struct decoded_request *in,
                          struct journal *journal)
{
	struct change change = {0};
	struct statx linked_status = {0};
	find_operands(fs->inodes, request, in, &change);
	change.is_uncertain = !inspect_operand(fs, &change.source) || !inspect_operand(fs, &change.target);
	back_up_operand(fs, in->header.opcode, journal, &change.source);
	if (!is_same_file(&change.source.before, &change.target.before))
		back_up_operand(fs, in->header.opcode, journal, &change.target);
	struct inode *linked =
		open_linked_file(fs, change.target.inode != NULL ? &change.target : &change.source);
	int error = run_handler(fs, request, in);
	if (!read_status(fs, &change.source, &change.source.after) ||
	    !read_status(fs, &change.target, &change.target.after))
		change.is_uncertain = true;
	if (linked != NULL && error <= 0 && open_inode(fs, linked) == 0)
		stat_file(linked->descriptor, "", &linked_status);
	pthread_mutex_lock(&journal->lock);
	settle_backup(journal, change.source.backup, error);
	settle_backup(journal, change.target.backup, error);
	bool is_refused =
		error == EROFS || ((error == EACCES || error == EPERM) && fs->refusal->action != NULL);
	if (!is_refused)
		record_change(journal, in, &change, error);
	update_entries(journal, &linked_status);
	pthread_mutex_unlock(&journal->lock);
	return error;
}

/*
 * Rules out a rollback for the other commands that may have the file mapped. The kernel writes mapped pages back
 * through any handle of the file, so they may be another command's.
 */
static void blame_other_mappers(const struct request *request)
{
	for (const struct handle *each = request->inode->handles; each != NULL; each = each->next) {
		struct journal *journal = each->command->journal;
		if (each->command == request->command || journal == NULL ||
		    (each->flags & O_ACCMODE) != O_RDWR)
			continue;
		pthread_mutex_lock(&journal->lock);
		set_obstacle(journal, "it may have changed a file that another command has mapped");
		pthread_mutex_unlock(&journal->lock);
	}
}

int run_with_journal(struct filesystem *fs, struct request *request, struct decoded_request *in)
{
	struct journal *journal = request->command->journal;
	if (!(in->traits & REQUEST_CHANGES))
		return run_handler(fs, request, in);
	if (request->command->id == 0)
		fs->server->commands->unattributed_change_count += 1;
	if (in->traits & REQUEST_WRITE_BACK)
		blame_other_mappers(request);
	return is_journal_recording(journal) ? observe_change(fs, request, in, journal)
	                                     : run_handler(fs, request, in);
}
