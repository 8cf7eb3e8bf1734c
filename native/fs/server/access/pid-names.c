/* Finds the PID names in paths, and keeps their claims. */
#include "pid-names.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "bytes.h"
#include "clock.h"
#include "local-process.h"
#include "memory.h"
#include "server/inodes/file-status.h"
#include "server/inodes/paths.h"
#include "server/runtime/ledger.h"
#include "temporary-directories.h"
#include "wire/hash.h"

enum {
	/* The kernel's PID_MAX_LIMIT. */
	PID_LIMIT = 4 * 1024 * 1024,
	/*
	 * The limit on the claims of each command, and on those of all ended ones. The kernel searches its locks
	 * linearly.
	 */
	CLAIMS_MAX = 1024,
	/* The size of a claim's key, and of a time in milliseconds within an entry of the history. */
	KEY_BITS = 61,
	TIME_BITS = 36,
};

/* A run of digits in a path. */
struct pid_name {
	const char *path;
	/* The end of the run, and the length of the path up to the end of its name. */
	const char *end;
	size_t length;
	pid_t pid;
};

/* A name that a running command owns. */
struct claim {
	uint64_t key;
	struct command *owner;
};

void init_pid_names(struct pid_names *names)
{
	names->ledger = open_ledger();
	names->history = open_ledger();
}

/* Starts an iteration with next_pid_name. */
static struct pid_name begin_pid_names(const char *path)
{
	const char *part = find_temporary_part(path);
	return (struct pid_name){.path = path, .end = part != NULL ? part : ""};
}

/* Advances to the next run of digits that can be a process ID. Returns false after the last one. */
static bool next_pid_name(struct pid_name *name)
{
	for (char *digits; (digits = strpbrk(name->end, "0123456789")) != NULL;) {
		unsigned long number = strtoul(digits, &digits, 10);
		name->end = digits;
		if (number == 0 || number > PID_LIMIT)
			continue;
		name->length = (size_t)(digits - name->path) + strcspn(digits, "/");
		name->pid = (pid_t)number;
		return true;
	}
	return false;
}

/* Returns the key of a claim, which covers the name and the ID. */
static uint64_t hash_pid_name(const struct pid_name *name)
{
	uint8_t hash[HASH_BYTES];
	hash_bytes(name->path, name->length, hash);
	return (read_u64(hash) + ((uint64_t)name->pid << (64 - KEY_BITS + TIME_BITS))) >> (64 - KEY_BITS);
}

static struct ledger_range to_claim_entry(uint64_t key)
{
	off_t start = LEDGER_PID_NAMES_START + (off_t)key;
	return (struct ledger_range){start, start + 1};
}

/*
 * Returns the offsets of a key's entries in the _history_ from `time_ms` on. The history follows the claims in the
 * ledger. An entry is one byte, whose offset consists of the upper part of a key and the time when its claim ended.
 */
static struct ledger_range to_history_range(uint64_t key, int64_t time_ms)
{
	const off_t time_mask = ((off_t)1 << TIME_BITS) - 1;
	off_t start = LEDGER_PID_NAMES_START + ((off_t)1 << KEY_BITS) + ((off_t)key & ~time_mask);
	return (struct ledger_range){start + (time_ms & time_mask), start + time_mask};
}

static bool has_entry(const struct pid_names *names, struct ledger_range range)
{
	return find_ledger_entry(names->ledger, range, &(struct ledger_range){0});
}

static void remove_claim(struct pid_names *names, uint64_t key)
{
	struct claim *claim = map_remove(&names->claims, key);
	if (claim == NULL)
		return;
	remove_ledger_entry(names->ledger, to_claim_entry(key));
	claim->owner->pid_name_count -= 1;
	free(claim);
}

static void add_claim(struct pid_names *names, struct command *command, uint64_t key)
{
	if (command->pid_name_count < CLAIMS_MAX && add_ledger_entry(names->ledger, to_claim_entry(key))) {
		map_put(&names->claims, key, copy_bytes(&(struct claim){key, command}, sizeof(struct claim)));
		command->pid_name_count += 1;
	} else if (!atomic_exchange(&command->has_too_many_pid_names, true)) {
		notify_command(
			command,
			"too many temporary files are named after process IDs to protect them all from "
			"other machines; use mktemp -d, or pass --node-dir /tmp");
	}
}

/* Fails and fences a command, so that it neither removes the other process's file nor saves a result based on it. */
static void report_collision(struct server *server, struct command *command, const struct pid_name *name)
{
	if (!command->is_running || command->fence != FENCE_NONE)
		return;
	fail_command(
		command,
		"%.*s is also used by process %d of another machine, so the command can change no more files; "
		"name temporary files with mktemp, or pass --node-dir /tmp",
		(int)name->length, name->path, name->pid);
	fence_command(server, command, false);
}

/* Returns the time of a file's last change, or 0 if it does not exist. */
static int64_t read_change_ms(const char *path)
{
	struct statx status;
	if (stat_file(AT_FDCWD, path, &status) != 0)
		return 0;
	return status.stx_ctime.tv_sec * 1000 + status.stx_ctime.tv_nsec / 1000000;
}

/* Returns whether the local process with the name's ID may have made its last change, and no remote command has. */
static bool is_used_locally(const struct pid_names *names, const struct pid_name *name)
{
	char path[PATH_BYTES];
	snprintf(path, sizeof path, "%.*s", (int)name->length, name->path);
	/* The name may be a directory, whose ctime does not show a change of a file in it. */
	int64_t name_ms = read_change_ms(path), file_ms = read_change_ms(name->path);
	int64_t change_ms = MAX(name_ms, file_ms);
	return change_ms != 0 && has_run_since(name->pid, change_ms) &&
	       !has_entry(names, to_history_range(hash_pid_name(name), change_ms));
}

/* Claims a name for a command. Returns false if a process with the same ID on another machine uses it. */
static bool claim_name(struct pid_names *names, struct command *command, const struct pid_name *name)
{
	uint64_t key = hash_pid_name(name);
	pthread_mutex_lock(&names->lock);
	bool is_held = map_get(&names->claims, key) != NULL;
	/* Claiming comes first, so that at least one of two simultaneous claims sees the other. */
	if (!is_held && command->is_running)
		add_claim(names, command, key);
	pthread_mutex_unlock(&names->lock);
	if (is_held)
		return true;
	/* A process that holds no claims would take its own files for those of a local one. */
	bool has_claims = command->is_running && !command->has_too_many_pid_names;
	if (!has_entry(names, to_claim_entry(key)) && !(has_claims && is_used_locally(names, name)))
		return true;
	pthread_mutex_lock(&names->lock);
	remove_claim(names, key);
	pthread_mutex_unlock(&names->lock);
	return false;
}

static bool is_in_lineage(const struct process_lineage *lineage, pid_t pid)
{
	for (size_t i = 0; i < lineage->count; i += 1)
		if (memcmp(lineage->pids + i * sizeof pid, &pid, sizeof pid) == 0)
			return true;
	return false;
}

int claim_pid_names(struct server *server, struct command *command, const char *path,
                    const struct process_lineage *lineage)
{
	pid_t claimed_pid = 0;
	for (struct pid_name name = begin_pid_names(path); next_pid_name(&name);) {
		/* The claim of a directory covers the names in it. */
		if (name.pid == claimed_pid || !is_in_lineage(lineage, name.pid))
			continue;
		if (!claim_name(server->pid_names, command, &name)) {
			report_collision(server, command, &name);
			return EBUSY;
		}
		claimed_pid = name.pid;
	}
	return 0;
}

bool has_pid_names(struct server *server)
{
	struct pid_names *names = server->pid_names;
	pthread_mutex_lock(&names->lock);
	bool result = names->claims.count > 0;
	pthread_mutex_unlock(&names->lock);
	return result;
}

void release_removed_name(struct server *server, const char *path)
{
	struct pid_names *names = server->pid_names;
	struct statx status;
	if (!has_pid_names(server) ||
	    stat_file_with_flags(AT_FDCWD, path, AT_STATX_DONT_SYNC, &status) != ENOENT)
		return;
	pthread_mutex_lock(&names->lock);
	for (struct pid_name name = begin_pid_names(path); next_pid_name(&name);)
		if (path[name.length] == '\0')
			remove_claim(names, hash_pid_name(&name));
	pthread_mutex_unlock(&names->lock);
}

void record_foreign_change(struct server *server, const char *path)
{
	struct pid_names *names = server->pid_names;
	pthread_mutex_lock(&names->lock);
	for (struct pid_name name = begin_pid_names(path); next_pid_name(&name);) {
		const struct claim *claim = map_get(&names->claims, hash_pid_name(&name));
		if (claim == NULL || !may_be_active(name.pid))
			continue;
		report_collision(server, claim->owner, &name);
		/* The name is now the local process's. In the history, it would pass for a finished command's. */
		remove_claim(names, claim->key);
	}
	pthread_mutex_unlock(&names->lock);
	release_removed_name(server, path);
}

/* Records that a remote command has left the name behind, so that it is not taken for a local process's. */
static void add_to_history(struct pid_names *names, uint64_t key)
{
	off_t offset = to_history_range(key, wall_clock_ms()).start;
	if (names->ended_count % CLAIMS_MAX == 0)
		remove_ledger_entry(names->history, (struct ledger_range){0, INT64_MAX});
	add_ledger_entry(names->history, (struct ledger_range){offset, offset + 1});
	names->ended_count += 1;
}

void release_pid_names(struct server *server, struct command *command)
{
	struct pid_names *names = server->pid_names;
	uint64_t keys[CLAIMS_MAX];
	size_t count = 0;
	pthread_mutex_lock(&names->lock);
	MAP_FOR_EACH (struct claim, each, &names->claims)
		if (each->owner == command)
			keys[count++] = each->key;
	for (size_t i = 0; i < count; i += 1) {
		add_to_history(names, keys[i]);
		remove_claim(names, keys[i]);
	}
	pthread_mutex_unlock(&names->lock);
}
