/*
 * The runtime history: a per-user table of what the commands of builds have cost. It holds hashes and times,
 * never arguments. It is only a hint, so processes share it without locking, and every error is ignored.
 */
#ifndef DSH_HISTORY_TABLE_H
#define DSH_HISTORY_TABLE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The size of the file's header, which holds the local slots (recipe/local-slots.h). */
enum { HISTORY_HEADER_BYTES = 512 };
/* The buffer size for the table's path, which is enough for the path of the agent's socket with a suffix. */
enum { HISTORY_PATH_BYTES = 128 };

/* What an entry says about its commands. */
enum history_state {
	HISTORY_EMPTY,
	HISTORY_MEASURED,
	/* The first recipe command with this signature is running. */
	HISTORY_MEASURING,
	/* A recipe command with this signature has turned out to need the local node. */
	HISTORY_PINNED,
	/* A recipe command with this signature has started a build tool. */
	HISTORY_RECURSIVE,
};

/* An entry, as it is stored. */
struct history_entry {
	/* The upper half of the key. The lower half determines the entry's position. */
	uint32_t check;
	uint32_t state;
	/* When the entry was written; see history_age_ms. */
	uint32_t written_ticks;
	/* The elapsed time of the last local run. */
	uint32_t run_ms;
	/* The CPU time: for a signature, the average of the last few runs. */
	uint32_t cpu_ms;
};

/* One key's place in the table. */
struct history {
	/* The table's path, or empty if there is no table. */
	char path[HISTORY_PATH_BYTES];
	off_t offset;
	/* The entry as it was last read or written. */
	struct history_entry entry;
};

/*
 * Reads the entry for `key`, which is a signature or the hash of one straggler (signature.h). Creates the table if
 * necessary. Returns false if there can be no table.
 */
bool history_open_at(struct history *history, const char *path, uint64_t key, bool is_signature);
/* Reads the entry again, because a concurrent command may have changed it. Returns false without a table. */
bool history_reload(struct history *history);
/* Stores the entry with a new state. If two processes write the same place at once, one of them wins. */
void history_mark(struct history *history, enum history_state state);
/* Returns false under a low `ulimit -f`, where a write would kill the process with SIGXFSZ. */
bool history_may_write(void);
/* Returns the time since an entry was written. */
uint64_t history_age_ms(const struct history_entry *entry);

#endif
