/* Formats the entries and backups of a journal as events for the agent. */
#include "journal-report.h"

#include <string.h>

#include "server/inodes/file-status.h"
#include "server/protocol/control.generated.h"
#include "server/runtime/output.h"
#include "server/tree/mount-points.h"
#include "wire/hash.h"

/* The content of one line for the agent. */
enum { CHUNK_BYTES = 4000 };

static void report_entry(uint32_t command, const struct journal_entry *entry)
{
	char path[2 * PATH_MAX] = "";
	const struct statx *status = &entry->status;
	encode_hex(entry->path, strlen(entry->path), path);
	send_to_agent(0, EVENT_CREATED " %u %c %llu %llu %llu %lld%09u %s", command,
	              !S_ISDIR(status->stx_mode) ? 'f'
	              : entry->is_renamed        ? 'r'
	                                         : 'd',
	              (unsigned long long)device_of(status), (unsigned long long)status->stx_ino,
	              (unsigned long long)status->stx_size, (long long)status->stx_ctime.tv_sec,
	              status->stx_ctime.tv_nsec, path);
}

/* Sends a backup to the agent. */
static void report_backup(uint32_t command, const struct backup *backup)
{
	char hex[2 * PATH_BYTES];
	const struct statx *status = &backup->status;
	size_t size = (size_t)status->stx_size;
	send_to_agent(0, EVENT_BACKUP " %u %llu %llu %o %u %lld %u %s", command,
	              (unsigned long long)device_of(&backup->directory),
	              (unsigned long long)backup->directory.stx_ino, status->stx_mode & 0777u,
	              status->stx_gid, (long long)status->stx_mtime.tv_sec, status->stx_mtime.tv_nsec,
	              encode_hex(backup->path, strlen(backup->path), hex));
	for (size_t at = 0; at < size; at += CHUNK_BYTES)
		send_to_agent(0, EVENT_CONTENT " %u %s", command,
		              encode_hex(backup->content + at,
		                         size - at < CHUNK_BYTES ? size - at : CHUNK_BYTES, hex));
}

void report_journal(const struct server *server, const struct command *command)
{
	struct journal *journal = command->journal;
	if (journal == NULL || journal->is_reported)
		return;
	pthread_mutex_lock(&journal->lock);
	journal->is_reported = true;
	if (command->fence == FENCE_KEEPING_FILES)
		set_obstacle(journal, "it has left processes running");
	if (server->mount_points->entered_path != NULL)
		set_obstacle(journal, "dsh cannot tell what it has changed in %s, which is not forwarded",
		             server->mount_points->entered_path);
	/* A server such as sccache may have worked for the command, or the command's supervisor may have died. */
	if (journal->unattributed_change_count != server->commands->unattributed_change_count)
		set_obstacle(journal, "a background process on the node has changed files");
	for (const struct journal_entry *each = journal->entries; each != NULL; each = each->next)
		report_entry(command->id, each);
	for (const struct backup *each = journal->backups; each != NULL && journal->obstacle == NULL;
	     each = each->next)
		report_backup(command->id, each);
	send_to_agent(0, EVENT_JOURNAL " %u %s", command->id,
	              journal->obstacle == NULL ? "" : journal->obstacle);
	pthread_mutex_unlock(&journal->lock);
}
