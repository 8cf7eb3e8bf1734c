/*
 * Records the writes that have failed, so that no data is destroyed on the assumption that they succeeded.
 *
 * A failed write is "reported" once its program has got the error from write(2) or fsync(2). Until then it is
 * "lost": the remote node has acknowledged it, and at most close(2) has failed, which many programs ignore.
 *
 * - A file with a failed write cannot replace another file.
 * - A command with a lost write cannot destroy other files, or read that file.
 * - A command that exits with a lost write fails.
 *
 * A record is dropped when the command removes, truncates or rewrites the failed part, or exits.
 */
#include "failed-writes.h"

#include <stdlib.h>
#include <string.h>

#include "clock.h"
#include "memory.h"
#include "server/cache/invalidation.h"
#include "server/inodes/file-status.h"
#include "write-credit.h"

enum {
	/* The limit on the records of processes that belong to no running command, which no exit ever discards. */
	BACKGROUND_RECORDS_MAX = 10 * 1000,
	/* The number of files that are named when a command exits. */
	NAMED_FILES_MAX = 3,
};

/* A command's failed writes to one file. */
struct failed_write {
	/* The next record for the same inode number. */
	struct failed_write *next;
	/* The status that identifies the file, whose inode the remote kernel may forget. */
	struct statx status;
	struct command *command;
	/* The handle through which the writes were made, or 0 if there were several. */
	uint64_t handle;
	struct byte_range range;
	int error;
	bool is_reported;
	/* True if the writes went to a file that their handle had created or truncated. */
	bool was_empty;
	char path[];
};

/* Returns the first record from `each` on that is about `inode` and, unless `command` is NULL, concerns it. */
static struct failed_write *find_from(struct failed_write *each, const struct command *command,
                                      const struct inode *inode)
{
	/* Processes that have outlived their commands cannot be told apart. */
	while (each != NULL && (!is_same_file(&each->status, &inode->status) ||
	                        (command != NULL && each->command != command &&
	                         (each->command->is_running || command->is_running))))
		each = each->next;
	return each;
}

static struct failed_write *find_first(const struct failed_writes *failed_writes,
                                       const struct command *command, const struct inode *inode)
{
	return find_from(map_get(&failed_writes->by_ino, inode->status.stx_ino), command, inode);
}

static void add_record(struct failed_writes *failed_writes, struct failed_write added, const char *path)
{
	struct failed_write *record = allocate(1, sizeof *record + strlen(path) + 1);
	*record = added;
	strcpy(record->path, path);
	record->next = map_get(&failed_writes->by_ino, record->status.stx_ino);
	map_put(&failed_writes->by_ino, record->status.stx_ino, record);
	record->command->reference_count += 1;
	record->command->failed_write_count += 1;
	record->command->lost_write_count += !record->is_reported;
}

static void remove_record(struct failed_writes *failed_writes, struct failed_write *record)
{
	struct failed_write *first = map_get(&failed_writes->by_ino, record->status.stx_ino), **link = &first;
	while (*link != record)
		link = &(*link)->next;
	*link = record->next;
	map_put(&failed_writes->by_ino, record->status.stx_ino, first);
	record->command->failed_write_count -= 1;
	record->command->lost_write_count -= !record->is_reported;
	release_command(record->command);
	free(record);
}

static void make_error_stick(struct filesystem *fs, struct handle *handle, int error)
{
	drop_refused_data(fs, handle->inode);
	if (handle->error != 0)
		return;
	handle->error = error;
	send_message(fs->server->output, MESSAGE_WRITE_FAILED, &handle->id, sizeof handle->id, NULL, 0);
	set_inode_hints(fs, handle->inode, handle->inode->remote.hints | HINT_FORWARD_OPEN);
}

void record_failed_write(struct filesystem *fs, struct handle *handle, struct byte_range range, int error,
                         bool is_reported)
{
	char path[PATH_MAX];
	struct server *server = fs->server;
	const struct inode *inode = handle->inode;
	struct command *command = handle->command;
	make_error_stick(fs, handle, error);
	if (!is_reported) {
		fs->credit->last_error_ms = now_ms();
		update_write_credit(fs, handle->descriptor);
	}
	if (!inode_path(inode, path))
		strcpy(path, "a temporary file");
	pthread_mutex_lock(&server->failed_writes->lock);
	struct failed_write *record = find_first(server->failed_writes, command, inode);
	while (record != NULL && record->is_reported != is_reported)
		record = find_from(record->next, command, inode);
	if (record != NULL) {
		record->was_empty = record->was_empty && handle->was_empty;
		record->handle = record->handle == handle->id ? handle->id : 0;
		record->range.start = range.start < record->range.start ? range.start : record->range.start;
		record->range.end = range.end > record->range.end ? range.end : record->range.end;
	} else if (command->is_running || server->failed_writes->by_ino.count < BACKGROUND_RECORDS_MAX) {
		add_record(server->failed_writes,
		           (struct failed_write){NULL, inode->status, command, handle->id, range, error,
		                                 is_reported, handle->was_empty},
		           path);
	}
	pthread_mutex_unlock(&server->failed_writes->lock);
}

int report_to_program(struct failed_writes *failed_writes, const struct command *command,
                      const struct inode *inode, const struct handle *handle)
{
	int error = 0;
	pthread_mutex_lock(&failed_writes->lock);
	for (struct failed_write *each = find_first(failed_writes, command, inode); each != NULL;
	     each = find_from(each->next, command, inode)) {
		if (each->is_reported || (handle != NULL && each->handle != handle->id))
			continue;
		each->is_reported = true;
		each->command->lost_write_count -= 1;
		error = each->error;
	}
	pthread_mutex_unlock(&failed_writes->lock);
	return error;
}

void record_rewrite(struct failed_writes *failed_writes, const struct handle *handle, struct byte_range range,
                    bool is_append)
{
	pthread_mutex_lock(&failed_writes->lock);
	for (struct failed_write *each = find_first(failed_writes, handle->command, handle->inode), *next;
	     each != NULL; each = next) {
		next = find_from(each->next, handle->command, handle->inode);
		/* A program that knows of the failure resumes where it must. Any other append merely follows the gap. */
		if (range.start > each->range.start || range.end <= each->range.start ||
		    (is_append && !each->is_reported))
			continue;
		each->range.start = range.end;
		if (each->is_reported || each->range.start >= each->range.end)
			remove_record(failed_writes, each);
	}
	pthread_mutex_unlock(&failed_writes->lock);
}

void record_truncation(struct failed_writes *failed_writes, const struct command *command,
                       const struct inode *inode, uint64_t size)
{
	pthread_mutex_lock(&failed_writes->lock);
	for (struct failed_write *each = find_first(failed_writes, NULL, inode), *next; each != NULL;
	     each = next) {
		next = find_from(each->next, NULL, inode);
		/* Another command must still learn that it has lost a write. */
		if (size <= each->range.start &&
		    (each->is_reported || find_from(each, command, inode) == each))
			remove_record(failed_writes, each);
	}
	pthread_mutex_unlock(&failed_writes->lock);
}

int find_lost_write(struct failed_writes *failed_writes, const struct command *command,
                    const struct inode *inode)
{
	if (command->lost_write_count == 0)
		return 0;
	pthread_mutex_lock(&failed_writes->lock);
	struct failed_write *record = find_first(failed_writes, command, inode);
	while (record != NULL && (record->is_reported || !command->is_running))
		record = find_from(record->next, command, inode);
	int error = record == NULL ? 0 : record->error;
	pthread_mutex_unlock(&failed_writes->lock);
	return error;
}

int find_failed_write(struct failed_writes *failed_writes, const struct inode *inode)
{
	pthread_mutex_lock(&failed_writes->lock);
	const struct failed_write *record = find_first(failed_writes, NULL, inode);
	int error = record == NULL ? 0 : record->error;
	pthread_mutex_unlock(&failed_writes->lock);
	return error;
}

/* Returns true if the file holds nothing but the incomplete output of the command. The caller must hold the lock. */
static bool is_failed_output(const struct failed_writes *failed_writes, const struct command *command,
                             const struct inode *inode)
{
	struct failed_write *record = find_first(failed_writes, command, inode);
	while (record != NULL && (record->is_reported || !record->was_empty))
		record = find_from(record->next, command, inode);
	return record != NULL;
}

/* Returns the errno value of a lost write to any file but `inode`, or 0. The caller must hold the lock. */
static int find_other_lost_write(const struct failed_writes *failed_writes, const struct command *command,
                                 const struct inode *inode)
{
	MAP_FOR_EACH (const struct failed_write, each, &failed_writes->by_ino)
		for (; each != NULL; each = each->next)
			if (each->command == command && !each->is_reported &&
			    (inode == NULL || !is_same_file(&each->status, &inode->status)))
				return each->error;
	return 0;
}

int check_destruction(struct failed_writes *failed_writes, const struct command *command,
                      const struct inode *inode)
{
	if (command->lost_write_count == 0 || !command->is_running)
		return 0;
	if (inode != NULL && (S_ISDIR(inode->status.stx_mode) || inode->status.stx_size == 0))
		return 0;
	pthread_mutex_lock(&failed_writes->lock);
	/* A lost write to this file is no excuse by itself, because it may be an overwrite that this check has refused. */
	int error = inode != NULL && is_failed_output(failed_writes, command, inode)
	                    ? 0
	                    : find_other_lost_write(failed_writes, command, inode);
	pthread_mutex_unlock(&failed_writes->lock);
	return error;
}

/* Returns the command's records in an array that the caller frees. The caller must hold the lock. */
static struct failed_write **list_records(const struct failed_writes *failed_writes,
                                          const struct command *command)
{
	struct failed_write **records = allocate(command->failed_write_count, sizeof *records);
	size_t count = 0;
	MAP_FOR_EACH (struct failed_write, each, &failed_writes->by_ino)
		for (; each != NULL; each = each->next)
			if (each->command == command)
				records[count++] = each;
	return records;
}

void report_lost_writes(struct failed_writes *failed_writes, struct command *command)
{
	if (command->failed_write_count == 0)
		return;
	pthread_mutex_lock(&failed_writes->lock);
	unsigned count = command->failed_write_count, lost_count = 0;
	struct failed_write **records = list_records(failed_writes, command);
	for (unsigned i = 0; i < count; i += 1) {
		if (!records[i]->is_reported && ++lost_count <= NAMED_FILES_MAX)
			fail_command(command, "%s could not be written on the local node: %s",
			             records[i]->path, strerror(records[i]->error));
		remove_record(failed_writes, records[i]);
	}
	pthread_mutex_unlock(&failed_writes->lock);
	free(records);
	if (lost_count > NAMED_FILES_MAX)
		fail_command(command, "%u more files could not be written", lost_count - NAMED_FILES_MAX);
}
