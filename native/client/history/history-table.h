/*
 * The runtime history: a per-user table of what commands cost when they last ran. It holds hashes and times,
 * never arguments. It is only a hint, so processes share it without locking, and every error is ignored.
 */
#ifndef DSH_HISTORY_TABLE_H
#define DSH_HISTORY_TABLE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "agent/agent-socket.h"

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

/* The value of `first_trips` for a command that has only run locally. */
#define TRIPS_UNKNOWN UINT32_MAX

/* An entry, as it is stored and sent to the agent. src/core/wire/history-entry.ts describes the times. */
struct history_entry {
	/* The upper half of the key. The lower half determines the entry's position. */
	uint32_t check;
	uint32_t state;
	/* When the entry was written; see history_age_ms. */
	uint32_t written_ticks;
	uint32_t run_ms;
	uint32_t cpu_ms;
	uint32_t system_ms;
	uint32_t first_trips;
	uint32_t repeat_trips;
};

/* One key's place in the table. */
struct history {
	/* Empty if there is no table. */
	char path[SOCKET_PATH_BYTES + 16];
	off_t offset;
	/* True if the key is a signature, which similar commands of a build share. */
	bool is_build;
	/* The entry as it was last read or written. */
	struct history_entry entry;
};

/* Reads the entry for `key`, and creates the table if necessary. Returns false if there can be no table. */
bool history_open_at(struct history *history, const char *path, uint64_t key, bool is_build);
/* Reads the entry again, because a concurrent command may have changed it. Returns false without a table. */
bool history_reload(struct history *history);
/* Stores `history->entry`. If two processes write the same place at once, one of them wins. */
void history_write(struct history *history);
/* Stores the entry with a new state. */
void history_mark(struct history *history, enum history_state state);
/* Returns the time since an entry was written. */
uint64_t history_age_ms(const struct history_entry *entry);

#endif
