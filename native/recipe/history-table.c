/* Stores the runtime history as a direct-mapped table in a file of fixed size. */
#include "history-table.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "clock.h"

enum {
	/*
	 * The sizes of the table's two parts. Signatures have their own, so that thousands of stragglers
	 * cannot evict them.
	 */
	SIGNATURE_ENTRY_COUNT = 8192,
	STRAGGLER_ENTRY_COUNT = 16384,
	TABLE_BYTES = HISTORY_HEADER_BYTES +
	              (SIGNATURE_ENTRY_COUNT + STRAGGLER_ENTRY_COUNT) * sizeof(struct history_entry),
	DAY_MS = 24 * 60 * 60 * 1000,
	/*
	 * The lifetimes of entries. Makefiles change, so what a build has learned expires. A mark is never
	 * renewed, and so expires sooner.
	 */
	MEASUREMENT_DAYS = 30,
	MARK_DAYS = 1,
	/* The unit of `written_ticks`. It is fine enough to time a running measurement, and wraps after 198 days. */
	TICK_MS = 4,
};

bool history_may_write(void)
{
	struct rlimit size;
	return getrlimit(RLIMIT_FSIZE, &size) == 0 && size.rlim_cur >= TABLE_BYTES;
}

/* Allocates the whole table, so that it keeps working when the disk fills up. */
static bool allocate_table(int file)
{
	if (!history_may_write())
		return false;
	if (fallocate(file, 0, 0, TABLE_BYTES) == 0)
		return true;
	/* Free a partial allocation. */
	bool is_supported = errno != EOPNOTSUPP;
	return ftruncate(file, is_supported ? 0 : TABLE_BYTES) == 0 && !is_supported;
}

static uint32_t now_ticks(void)
{
	return (uint32_t)(wall_clock_ms() / TICK_MS);
}

uint64_t history_age_ms(const struct history_entry *entry)
{
	return (uint64_t)(now_ticks() - entry->written_ticks) * TICK_MS;
}

static bool is_expired(const struct history_entry *entry)
{
	return history_age_ms(entry) / DAY_MS >=
	       (entry->state == HISTORY_MEASURED ? MEASUREMENT_DAYS : MARK_DAYS);
}

bool history_reload(struct history *history)
{
	struct history_entry entry = {0};
	uint32_t check = history->entry.check;
	int file = open(history->path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (file < 0)
		return false;
	bool is_usable =
		pread(file, &entry, sizeof entry, history->offset) == sizeof entry || allocate_table(file);
	close(file);
	bool is_found = entry.check == check && entry.state != HISTORY_EMPTY && !is_expired(&entry);
	history->entry = is_found ? entry : (struct history_entry){.check = check};
	return is_usable;
}

bool history_open_at(struct history *history, const char *path, uint64_t key, bool is_signature)
{
	uint64_t index = is_signature ? key % SIGNATURE_ENTRY_COUNT
	                              : SIGNATURE_ENTRY_COUNT + key % STRAGGLER_ENTRY_COUNT;
	*history = (struct history){
		.offset = (off_t)(HISTORY_HEADER_BYTES + index * sizeof history->entry),
		.entry.check = (uint32_t)(key >> 32),
	};
	snprintf(history->path, sizeof history->path, "%s", path);
	bool is_open = history_reload(history);
	if (!is_open)
		history->path[0] = '\0';
	return is_open;
}

void history_mark(struct history *history, enum history_state state)
{
	history->entry.state = state;
	history->entry.written_ticks = now_ticks();
	int file = history_may_write() ? open(history->path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC) : -1;
	if (file < 0)
		return;
	(void)!pwrite(file, &history->entry, sizeof history->entry, history->offset);
	close(file);
}
