/*
 * The journal of a recipe command: the files that it has created or replaced, and whether it has changed any other.
 * If the command is lost or refused, the agent uses the journal to roll it back (src/agent/recipes/rollback.ts).
 */
#ifndef DSH_SERVER_JOURNAL_H
#define DSH_SERVER_JOURNAL_H

#include <pthread.h>

#include "server/inodes/paths.h"

/* A name that the command has created. A file with several hard links has several entries. */
struct journal_entry {
	struct journal_entry *next;
	/* The file's status after the command's last change. Any other status means that another process has changed it. */
	struct statx status;
	/* True if the command has renamed the file, or a directory above it. */
	bool is_renamed;
	char *path;
};

/* The memory for one command's backups. It also bounds the time that copying adds to the command. */
enum { BACKUP_BYTES_MAX = 4 * 1024 * 1024 };

/* A file as it was before the command first changed it. */
struct backup {
	struct backup *next;
	struct statx status;
	struct statx directory;
	char path[PATH_BYTES];
	uint8_t content[];
};

/*
 * A journal. Requests on different filesystems run concurrently, so `lock` guards all members. The caller of
 * set_obstacle, and of the functions that follow it, must hold the lock.
 */
struct journal {
	pthread_mutex_t lock;
	/* The entries, newest first, and the memory that they take. */
	struct journal_entry *entries;
	size_t bytes;
	/* The backups, and the memory that they take. A file that has a backup counts as created by the command. */
	struct backup *backups;
	size_t backup_bytes;
	/* Why the command cannot be rolled back, or NULL. Once this is set, the journal has no entries. */
	char *obstacle;
	bool is_reported;
	/* True once the command has done something that no rollback can undo (report_side_effect). */
	_Atomic bool has_side_effect;
	/* The command table's `unattributed_change_count` when the command began. */
	uint64_t unattributed_change_count;
};

/* Returns an empty journal for a command that is about to start. */
struct journal *create_journal(uint64_t unattributed_change_count);
/* Frees a journal. Accepts NULL. */
void free_journal(struct journal *journal);
/* Returns true if there is a journal, and it has no obstacle. */
bool is_journal_recording(struct journal *journal);
/* Records why the command cannot be rolled back, unless a reason is known already. */
__attribute__((format(printf, 2, 3))) void set_obstacle(struct journal *journal, const char *format, ...);
/* Returns an entry for the file with this status, or NULL. */
const struct journal_entry *find_journal_entry(const struct journal *journal, const struct statx *status);
/* Checks that the command has created the file with this status, and that no other process has changed it. */
void expect_own_file(struct journal *journal, const struct statx *status, const char *path);
/* Stores the status that a file has after a change by the command. */
void update_entries(struct journal *journal, const struct statx *status);
/* Adds an entry for a new name. */
void add_entry(struct journal *journal, const char *path, const struct statx *status);
/* Removes the entry for a name that the command has removed or replaced. */
void remove_entry(struct journal *journal, const char *path);
/* Follows a rename, in the entries at and below `from`. With `is_exchange`, also in the opposite direction. */
void rename_entries(struct journal *journal, const char *from, const char *to, bool is_exchange);

#endif
