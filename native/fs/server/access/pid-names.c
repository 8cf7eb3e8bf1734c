/* Finds the PID names in paths, and keeps their claims. */
#include "pid-names.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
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
	/* The kernel searches its locks linearly. This bounds those of each command, and those of all ended ones. */
	CLAIMS_MAX = 1024,
};

/* A run of digits in a path. */
struct pid_name {
	const char *path;
	/* The end of the run, and the length of the path up to the end of its name. */
	const char *end;
	size_t length;
	pid_t pid;
};

/*
 * A claim outlasts its command until another process changes the file. It then excludes nobody, but shows that the
 * file is no local process's, even if one with the same ID exists.
 */
struct claim {
	off_t offset;
	/* NULL once the command has ended. */
	struct command *owner;
};

/* Each name has two adjacent bytes in the ledger. */
enum claim_state { CLAIM_ACTIVE, CLAIM_ENDED };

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

static off_t find_offset(const struct pid_name *name)
{
	uint8_t hash[HASH_BYTES];
	hash_bytes(name->path, name->length, hash);
	/* This leaves room for the ID, and for the second byte. */
	off_t slot = (off_t)(read_u64(hash) >> 4) + name->pid;
	return LEDGER_PID_NAMES_START + 2 * slot;
}

static struct ledger_range to_range(off_t offset, enum claim_state state)
{
	return (struct ledger_range){offset + state, offset + state + 1};
}

static bool has_other_claim(const struct pid_names *names, off_t offset, enum claim_state state)
{
	return find_ledger_entry(names->ledger, to_range(offset, state), &(struct ledger_range){0});
}

static void remove_claim(struct pid_names *names, off_t offset)
{
	struct claim *claim = map_remove(&names->claims, (uint64_t)offset);
	if (claim == NULL)
		return;
	remove_ledger_entry(names->ledger,
	                    to_range(offset, claim->owner != NULL ? CLAIM_ACTIVE : CLAIM_ENDED));
	if (claim->owner != NULL)
		claim->owner->pid_name_count -= 1;
	else
		names->ended_count -= 1;
	free(claim);
}

static void add_claim(struct pid_names *names, struct command *command, off_t offset)
{
	remove_claim(names, offset);
	if (command->pid_name_count < CLAIMS_MAX &&
	    add_ledger_entry(names->ledger, to_range(offset, CLAIM_ACTIVE))) {
		struct claim claim = {offset, command};
		map_put(&names->claims, (uint64_t)offset, copy_bytes(&claim, sizeof claim));
		command->pid_name_count += 1;
	} else if (!command->has_pid_name_notice) {
		command->has_pid_name_notice = true;
		notify_command(
			command,
			"too many temporary files are named after process IDs to protect them all from "
			"other machines; use mktemp -d, or pass --node-dir /tmp");
	}
}

/* The fence keeps the command from removing the other process's file, and from saving a result based on it. */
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

/* The name may be a directory, whose ctime does not show a change of a file in it. */
static bool is_used_locally(const struct pid_name *name)
{
	char path[PATH_BYTES];
	snprintf(path, sizeof path, "%.*s", (int)name->length, name->path);
	return may_have_changed(name->pid, path) || may_have_changed(name->pid, name->path);
}

/* Returns false if a process with the same ID on another machine uses the name. */
static bool claim_name(struct pid_names *names, struct command *command, const struct pid_name *name)
{
	off_t offset = find_offset(name);
	pthread_mutex_lock(&names->lock);
	const struct claim *earlier = map_get(&names->claims, (uint64_t)offset);
	bool is_held = earlier != NULL && earlier->owner != NULL;
	/* Beyond the limit, the command's own files have no claim to show where they come from. */
	bool is_remote_file = earlier != NULL || command->has_pid_name_notice ||
	                      has_other_claim(names, offset, CLAIM_ENDED);
	/* Claiming comes first, so that at least one of two simultaneous claims sees the other. */
	if (!is_held && command->is_running)
		add_claim(names, command, offset);
	bool is_taken = !is_held && has_other_claim(names, offset, CLAIM_ACTIVE);
	pthread_mutex_unlock(&names->lock);
	if (!is_taken && (is_remote_file || !command->is_running || !is_used_locally(name)))
		return true;
	pthread_mutex_lock(&names->lock);
	remove_claim(names, offset);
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
			remove_claim(names, find_offset(&name));
	pthread_mutex_unlock(&names->lock);
}

void record_foreign_change(struct server *server, const char *path)
{
	struct pid_names *names = server->pid_names;
	pthread_mutex_lock(&names->lock);
	for (struct pid_name name = begin_pid_names(path); next_pid_name(&name);) {
		const struct claim *claim = map_get(&names->claims, (uint64_t)find_offset(&name));
		if (claim != NULL && claim->owner == NULL)
			remove_claim(names, claim->offset);
		else if (claim != NULL && may_be_active(name.pid))
			report_collision(server, claim->owner, &name);
	}
	pthread_mutex_unlock(&names->lock);
	release_removed_name(server, path);
}

static void end_claim(struct pid_names *names, struct claim *claim)
{
	if (names->ended_count == CLAIMS_MAX) {
		remove_claim(names, claim->offset);
		return;
	}
	add_ledger_entry(names->ledger, to_range(claim->offset, CLAIM_ENDED));
	remove_ledger_entry(names->ledger, to_range(claim->offset, CLAIM_ACTIVE));
	claim->owner = NULL;
	names->ended_count += 1;
}

void release_pid_names(struct server *server, const struct command *command)
{
	struct pid_names *names = server->pid_names;
	struct claim *owned[CLAIMS_MAX];
	size_t count = 0;
	pthread_mutex_lock(&names->lock);
	if (command->pid_name_count > 0)
		MAP_FOR_EACH (struct claim, each, &names->claims)
			if (each->owner == command)
				owned[count++] = each;
	for (size_t i = 0; i < count; i += 1)
		end_claim(names, owned[i]);
	pthread_mutex_unlock(&names->lock);
}
