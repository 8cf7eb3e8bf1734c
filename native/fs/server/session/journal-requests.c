/*
 * Records requests in their command's journal. It compares the files that a request addresses before and after the
 * handler has run, so the handlers know nothing about journals.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/commands/journal.h"

/* A file that a request addresses. */
struct operand {
	/* The file itself if `name` is empty, and otherwise its directory. NULL if the request is malformed. */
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

/* Returns the request's name with this index, or NULL if the handler is going to reject it. */
static const char *peek_name(const struct request *request, int index)
{
	const char *name = (const char *)request->payload, *limit = name + request->payload_length;
	for (const char *end; (end = memchr(name, '\0', (size_t)(limit - name))) != NULL; name = end + 1)
		if (index-- == 0)
			return end > name && end - name <= NAME_MAX && !strchr(name, '/') ? name : NULL;
	return NULL;
}

static void set_operand(struct operand *operand, struct inode *inode, const char *name)
{
	operand->inode = name == NULL ? NULL : inode;
	operand->name = name;
}

static void find_operands(struct filesystem *fs, const struct request *request, struct change *change)
{
	const struct fuse_link_in *link = request->in;
	const struct fuse_rename_in *move = request->in;
	switch (request->header->opcode) {
	case FUSE_LINK:
		set_operand(&change->source, inode_find(&fs->inodes, link->oldnodeid), "");
		/* fall through */
	case FUSE_CREATE:
	case FUSE_MKNOD:
	case FUSE_MKDIR:
	case FUSE_SYMLINK:
		set_operand(&change->target, request->inode, peek_name(request, 0));
		break;
	case FUSE_RENAME:
	case FUSE_RENAME2:
		set_operand(&change->target, inode_find(&fs->inodes, move->newdir), peek_name(request, 1));
		/* fall through */
	case FUSE_UNLINK:
	case FUSE_RMDIR:
		set_operand(&change->source, request->inode, peek_name(request, 0));
		break;
	default:
		set_operand(&change->source, request->inode, "");
	}
}

void find_changed_path(struct filesystem *fs, const struct request *request, char *path)
{
	struct change change = {0};
	find_operands(fs, request, &change);
	const char *name = change.source.inode == request->inode ? change.source.name : change.target.name;
	if (name != NULL && name[0] != '\0')
		entry_path(request->inode, name, path);
	else
		inode_path(request->inode, path);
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

/* A file without a name disappears with the command, so changing it needs no rollback. */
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

static void record_file_change(struct journal *journal, const struct request *request,
                               const struct operand *file)
{
	const struct fuse_write_in *in = request->in;
	uint64_t size = file->before.stx_size;
	expect_own_operand(journal, file);
	/* A file that is restored in place would keep the attribute. */
	if (request->header->opcode == FUSE_SETXATTR)
		for (const struct backup *each = journal->backups; each != NULL; each = each->next)
			if (is_same_file(&each->status, &file->before))
				set_obstacle(journal, "it has changed %s, which it did not create",
				             file->path);
	if (request->header->opcode == FUSE_WRITE) {
		uint64_t end = (in->flags & O_APPEND ? size : in->offset) + in->size;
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

static void record_rename(struct journal *journal, const struct request *request, const struct change *change)
{
	const struct fuse_rename2_in *in = request->in;
	const struct operand *source = &change->source, *target = &change->target;
	bool is_exchange = request->header->opcode == FUSE_RENAME2 && (in->flags & RENAME_EXCHANGE) != 0;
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

static void record_change(struct journal *journal, const struct request *request, const struct change *change,
                          int error)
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
		record_file_change(journal, request, source);
	else if (!has_source_name)
		record_creation(journal, change);
	else if (target->inode == NULL)
		record_removal(journal, source);
	else
		record_rename(journal, request, change);
}

/*
 * Opens and returns the inode of a file that has other names than the operand, or returns NULL. Removing one name
 * changes the ctime of all.
 */
static struct inode *open_linked_file(struct filesystem *fs, const struct operand *operand)
{
	bool has_other_names = operand->before.stx_nlink > 1 && !S_ISDIR(operand->before.stx_mode);
	struct inode *inode = has_other_names ? inode_find_by_status(&fs->inodes, &operand->before) : NULL;
	return inode != NULL && open_inode(fs, inode) == 0 ? inode : NULL;
}

/* A file that is only written to gets no backup, because it is often a log that other commands append to. */
static void back_up_operand(struct filesystem *fs, const struct request *request, struct journal *journal,
                            struct operand *operand)
{
	uint32_t opcode = request->header->opcode;
	if (opcode == FUSE_OPEN || opcode == FUSE_SETATTR || opcode == FUSE_UNLINK || opcode == FUSE_RENAME ||
	    opcode == FUSE_RENAME2)
		operand->backup = read_backup(fs, journal, &operand->before, operand->path);
}

/* The agent rewrites a file that has a backup, so only a change that the export policy has permitted may add one. */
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

static int observe_change(struct filesystem *fs, struct request *request, request_handler *handler,
                          struct journal *journal)
{
	struct change change = {0};
	struct statx linked_status = {0};
	find_operands(fs, request, &change);
	change.is_uncertain = !inspect_operand(fs, &change.source) || !inspect_operand(fs, &change.target);
	back_up_operand(fs, request, journal, &change.source);
	if (!is_same_file(&change.source.before, &change.target.before))
		back_up_operand(fs, request, journal, &change.target);
	struct inode *linked =
		open_linked_file(fs, change.target.inode != NULL ? &change.target : &change.source);
	int error = handler(fs, request);
	if (!read_status(fs, &change.source, &change.source.after) ||
	    !read_status(fs, &change.target, &change.target.after))
		change.is_uncertain = true;
	if (linked != NULL && error <= 0 && open_inode(fs, linked) == 0)
		stat_file(linked->descriptor, "", &linked_status);
	pthread_mutex_lock(&journal->lock);
	settle_backup(journal, change.source.backup, error);
	settle_backup(journal, change.target.backup, error);
	bool is_refused =
		error == EROFS || ((error == EACCES || error == EPERM) && fs->refusal.action != NULL);
	if (!is_refused)
		record_change(journal, request, &change, error);
	update_entries(journal, &linked_status);
	pthread_mutex_unlock(&journal->lock);
	return error;
}

/* The kernel writes mapped pages back through any handle of the file, so they may be another command's. */
static void blame_other_mappers(const struct request *request)
{
	const struct fuse_write_in *in = request->in;
	if (request->header->opcode != FUSE_WRITE || !(in->write_flags & FUSE_WRITE_CACHE))
		return;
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

int run_with_journal(struct filesystem *fs, struct request *request, request_handler *handler)
{
	struct journal *journal = request->command->journal;
	if (!is_change_request(request))
		return handler(fs, request);
	if (request->command->id == 0)
		fs->server->unattributed_change_count += 1;
	blame_other_mappers(request);
	return is_journal_recording(journal) ? observe_change(fs, request, handler, journal)
	                                     : handler(fs, request);
}
