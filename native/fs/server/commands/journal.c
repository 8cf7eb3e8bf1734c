/* Stores the entries of a journal. */
#include "journal.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "memory.h"
#include "server/inodes/file-status.h"

enum {
	/* The memory for one journal's entries, which is enough for about 10,000 names. */
	JOURNAL_BYTES_MAX = 4 * 1024 * 1024,
	/* The longest path of an entry. A longer one would not fit into a line for the agent. */
	ENTRY_PATH_BYTES_MAX = PATH_MAX - 128,
};

struct journal *create_journal(uint64_t unattributed_change_count)
{
	struct journal *journal = allocate(1, sizeof *journal);
	pthread_mutex_init(&journal->lock, NULL);
	journal->unattributed_change_count = unattributed_change_count;
	return journal;
}

static void free_entry(struct journal *journal, struct journal_entry **link)
{
	struct journal_entry *entry = *link;
	*link = entry->next;
	journal->bytes -= sizeof *entry + strlen(entry->path);
	free(entry->path);
	free(entry);
}

void free_journal(struct journal *journal)
{
	if (journal == NULL)
		return;
	while (journal->entries != NULL)
		free_entry(journal, &journal->entries);
	for (struct backup *each = journal->backups, *next; each != NULL; each = next) {
		next = each->next;
		free(each);
	}
	pthread_mutex_destroy(&journal->lock);
	free(journal->obstacle);
	free(journal);
}

bool is_journal_recording(struct journal *journal)
{
	if (journal == NULL)
		return false;
	pthread_mutex_lock(&journal->lock);
	bool has_obstacle = journal->obstacle != NULL;
	pthread_mutex_unlock(&journal->lock);
	return !has_obstacle;
}

void set_obstacle(struct journal *journal, const char *format, ...)
{
	if (journal->obstacle != NULL)
		return;
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(journal->obstacle = allocate(PATH_BYTES, 1), PATH_BYTES, format, arguments);
	va_end(arguments);
	while (journal->entries != NULL)
		free_entry(journal, &journal->entries);
}

const struct journal_entry *find_journal_entry(const struct journal *journal, const struct statx *status)
{
	const struct journal_entry *entry = journal->entries;
	while (entry != NULL && !is_same_file(&entry->status, status))
		entry = entry->next;
	return entry;
}

void expect_own_file(struct journal *journal, const struct statx *status, const char *path)
{
	const struct journal_entry *entry = find_journal_entry(journal, status);
	if (entry == NULL)
		set_obstacle(journal, "it has changed %s, which it did not create", path);
	/* A directory changes with its names, and the agent never removes one that is not empty. */
	else if (!S_ISDIR(status->stx_mode) && (entry->status.stx_size != status->stx_size ||
	                                        !is_same_time(&entry->status.stx_ctime, &status->stx_ctime)))
		set_obstacle(journal, "another process has changed %s", path);
}

void update_entries(struct journal *journal, const struct statx *status)
{
	for (struct journal_entry *each = journal->entries; each != NULL; each = each->next)
		if (is_same_file(&each->status, status))
			each->status = *status;
}

/*
 * Sets an entry's path to `head` followed by `tail`, which may point into the old path. Returns false on overflow,
 * which frees all entries.
 */
static bool set_path(struct journal *journal, struct journal_entry *entry, const char *head, const char *tail)
{
	size_t length = strlen(head) + strlen(tail);
	char *path = allocate(length + 1, 1);
	snprintf(path, length + 1, "%s%s", head, tail);
	journal->bytes += length - (entry->path == NULL ? 0 : strlen(entry->path));
	free(entry->path);
	entry->path = path;
	bool is_full = journal->bytes > JOURNAL_BYTES_MAX || length > ENTRY_PATH_BYTES_MAX;
	if (is_full)
		set_obstacle(journal, "it has created more files than dsh keeps track of");
	return !is_full;
}

void add_entry(struct journal *journal, const char *path, const struct statx *status)
{
	if (journal->obstacle != NULL)
		return;
	struct journal_entry *entry = allocate(1, sizeof *entry);
	*entry = (struct journal_entry){.next = journal->entries, .status = *status};
	journal->entries = entry;
	journal->bytes += sizeof *entry;
	set_path(journal, entry, path, "");
}

void remove_entry(struct journal *journal, const char *path)
{
	struct journal_entry **link = &journal->entries;
	while (*link != NULL && strcmp((*link)->path, path) != 0)
		link = &(*link)->next;
	if (*link != NULL)
		free_entry(journal, link);
	else
		set_obstacle(journal, "it has removed %s, which it did not create", path);
}

void rename_entries(struct journal *journal, const char *from, const char *to, bool is_exchange)
{
	for (struct journal_entry *each = journal->entries; each != NULL; each = each->next) {
		const char *forward = path_below(each->path, from);
		const char *tail = forward == NULL && is_exchange ? path_below(each->path, to) : forward;
		if (tail == NULL)
			continue;
		each->is_renamed = true;
		if (!set_path(journal, each, forward != NULL ? to : from, tail))
			return;
	}
}
