/*
 * Creates the user and mount namespaces. The root user needs only a mount namespace. Any other user needs a
 * user namespace in order to mount, and gets the caller's IDs in that namespace, so that `id` and file
 * ownership match the local node.
 *
 * If the remote node has newuidmap(1) and a subuid(5) range for the user, more IDs are mapped: as many
 * low ones as fit, the caller's groups, and a pool of substitutes for the rest (struct hello in wire.h).
 */
#include "user-namespace.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "descriptors.h"
#include "wire/wire.h"

enum {
	/* The kernel's limits on an ID map. */
	MAP_LINES_MAX = 340,
	MAP_BYTES_MAX = 4096,
	/* The subordinate IDs that are set aside for substitutes, and for high IDs that get a line each. */
	RESERVED_ID_COUNT = SUBSTITUTE_ID_COUNT + MAP_LINES_MAX,
};

/* An ID map in the format of user_namespaces(7): lines of `INSIDE OUTSIDE COUNT`. */
struct id_map {
	char text[MAP_BYTES_MAX];
	/*
	 * The map's size in bytes and lines. Both keep growing when the map exceeds the kernel's limits, although
	 * `text` does not.
	 */
	size_t length;
	unsigned line_count;
};

/* The user's subordinate IDs, from a line `USER:FIRST:COUNT` of subuid(5) or subgid(5). */
struct id_range {
	unsigned first;
	unsigned count;
};

static struct id_range read_subordinate_ids(const char *file)
{
	char line[256], uid_text[16];
	struct id_range range = {0};
	const char *name = getenv("LOGNAME");
	FILE *lines = fopen(file, "re");
	snprintf(uid_text, sizeof uid_text, "%u", getuid());
	while (lines != NULL && range.count == 0 && fgets(line, sizeof line, lines) != NULL) {
		char *rest = strchr(line, ':');
		if (rest == NULL)
			continue;
		*rest = '\0';
		bool is_match = strcmp(line, uid_text) == 0 || (name != NULL && strcmp(line, name) == 0);
		if (is_match && sscanf(rest + 1, "%u:%u", &range.first, &range.count) != 2)
			range.count = 0;
	}
	if (lines != NULL)
		fclose(lines);
	return range;
}

static void add_line(struct id_map *map, unsigned inside, unsigned outside, unsigned count)
{
	size_t end = map->length < sizeof map->text ? map->length : sizeof map->text;
	if (count == 0)
		return;
	map->length += (size_t)snprintf(map->text + end, sizeof map->text - end, "%u %u %u\n", inside,
	                                outside, count);
	map->line_count += 1;
}

/*
 * Builds a map of the IDs that struct hello lists. The first of `ids`, a comma-separated list without
 * duplicates, maps to `own_id`, the user's ID on this node. All other IDs map to subordinate ones, which start
 * at `first`. Returns false if the kernel would reject the map.
 */
static bool build_map(struct id_map *map, const char *ids, unsigned own_id, unsigned first,
                      unsigned low_count)
{
	char *rest;
	unsigned caller_id = (unsigned)strtoul(ids, &rest, 10);
	unsigned next = first + low_count;
	bool has_nobody = caller_id == NOBODY_ID || low_count > NOBODY_ID;
	bool is_in_pool = caller_id - SUBSTITUTE_ID_FIRST < SUBSTITUTE_ID_COUNT;
	add_line(map, caller_id, own_id, 1);
	add_line(map, 0, first, caller_id < low_count ? caller_id : low_count);
	if (caller_id < low_count)
		add_line(map, caller_id + 1, first + caller_id + 1, low_count - caller_id - 1);
	while (*rest == ',') {
		unsigned id = (unsigned)strtoul(rest + 1, &rest, 10);
		has_nobody = has_nobody || id == NOBODY_ID;
		is_in_pool = is_in_pool || id - SUBSTITUTE_ID_FIRST < SUBSTITUTE_ID_COUNT;
		if (id >= low_count)
			add_line(map, id, next++, 1);
	}
	if (!has_nobody)
		add_line(map, NOBODY_ID, next++, 1);
	add_line(map, SUBSTITUTE_ID_FIRST, next, SUBSTITUTE_ID_COUNT);
	return !is_in_pool && map->length < sizeof map->text && map->line_count <= MAP_LINES_MAX;
}

/*
 * Builds maps that use the subordinate IDs, and returns their `mapped_id_count`. Returns 0 if the user has too
 * few of those IDs, or so many groups that they do not fit in a map.
 */
static unsigned build_subordinate_maps(struct caller_ids caller, struct id_map *users, struct id_map *groups)
{
	char user[16];
	struct id_range uids = read_subordinate_ids("/etc/subuid"),
			gids = read_subordinate_ids("/etc/subgid");
	unsigned count = uids.count < gids.count ? uids.count : gids.count;
	if (count <= RESERVED_ID_COUNT)
		return 0;
	unsigned low_count = (count < SUBSTITUTE_ID_FIRST ? count : SUBSTITUTE_ID_FIRST) - RESERVED_ID_COUNT;
	snprintf(user, sizeof user, "%u", caller.user);
	bool is_built = build_map(users, user, getuid(), uids.first, low_count) &&
	                build_map(groups, caller.groups, getgid(), gids.first, low_count);
	return is_built ? low_count : 0;
}

/* Applies the map to a process by running `program`, which is newuidmap(1) or newgidmap(1). */
static bool apply_id_map(const char *program, pid_t pid, struct id_map map)
{
	char command[MAP_BYTES_MAX + 64];
	for (char *at = map.text; (at = strchr(at, '\n')) != NULL;)
		*at = ' ';
	snprintf(command, sizeof command, "%s %d %s 2>/dev/null", program, pid, map.text);
	return system(command) == 0;
}

/*
 * Forks a helper that writes the ID maps, including the subordinate ranges, once the user namespace exists.
 * Only a process outside the namespace may write such maps. Returns the pipe that wakes the helper, or -1 if no
 * helper was started.
 */
static int start_map_helper(const struct id_map *users, const struct id_map *groups, pid_t *child)
{
	int wake_pipe[2];
	pid_t pid = getpid();
	if (pipe2(wake_pipe, O_CLOEXEC) < 0)
		return -1;
	*child = fork();
	if (*child == 0) {
		char byte;
		close(wake_pipe[1]);
		bool is_mapped = read(wake_pipe[0], &byte, 1) == 1 &&
		                 apply_id_map("newuidmap", pid, *users) &&
		                 apply_id_map("newgidmap", pid, *groups);
		_exit(is_mapped ? 0 : 1);
	}
	close(wake_pipe[0]);
	return wake_pipe[1];
}

/*
 * Wakes the helper if the user namespace was created, and waits for the helper to exit. Returns true if the
 * helper wrote the maps.
 */
static bool finish_map_helper(int wake_pipe, pid_t child, bool has_namespaces)
{
	int status = -1;
	if (wake_pipe < 0)
		return false;
	/* On end of file, the helper exits without writing the maps. */
	bool is_woken = has_namespaces && write(wake_pipe, "", 1) == 1;
	close(wake_pipe);
	waitpid(child, &status, 0);
	return is_woken && status == 0;
}

/* Maps the caller's UID and GID to the user's IDs on this node, which needs no privileges. */
static bool map_only_caller(struct caller_ids caller, uid_t own_user, gid_t own_group)
{
	struct id_map users = {0}, groups = {0};
	add_line(&users, caller.user, own_user, 1);
	add_line(&groups, (unsigned)strtoul(caller.groups, NULL, 10), own_group, 1);
	return write_setting("/proc/self/setgroups", "deny") &&
	       write_setting("/proc/self/uid_map", users.text) &&
	       write_setting("/proc/self/gid_map", groups.text);
}

bool enter_namespaces(struct caller_ids caller, uint32_t *mapped_id_count)
{
	pid_t child = -1;
	uid_t own_user = geteuid();
	gid_t own_group = getegid();
	struct id_map users = {0}, groups = {0};
	*mapped_id_count = ALL_IDS;
	if (caller.user == 0 && own_user == 0)
		return unshare(CLONE_NEWNS) == 0;
	unsigned count = build_subordinate_maps(caller, &users, &groups);
	int wake_pipe = count == 0 ? -1 : start_map_helper(&users, &groups, &child);
	bool has_namespaces = unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0;
	int error = errno;
	*mapped_id_count = finish_map_helper(wake_pipe, child, has_namespaces) ? count : 0;
	errno = error;
	return has_namespaces && (*mapped_id_count > 0 || map_only_caller(caller, own_user, own_group));
}
