/*
 * Creates the user and mount namespaces. The root user needs only a mount namespace. Any other user needs a
 * user namespace in order to mount, and gets the caller's IDs in that namespace, so that `id` and file
 * ownership match the local node.
 *
 * If the remote node has newuidmap(1) and a subuid(5) range for the user, all other IDs are mapped too.
 * Otherwise other users' files appear to belong to `nobody`.
 */
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "mount.h"

/* An ID map in the format of user_namespaces(7): lines of `INSIDE OUTSIDE COUNT`. */
struct id_map {
	char text[160];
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

/*
 * Returns an ID map that maps `caller_id` inside the namespace to `outside_id`, the user's ID on this node. All
 * other IDs inside the namespace map to the subordinate IDs in `range`.
 */
static struct id_map format_id_map(unsigned caller_id, unsigned outside_id, struct id_range range)
{
	struct id_map map;
	unsigned count_below_caller = caller_id < range.count ? caller_id : range.count;
	int length = snprintf(map.text, sizeof map.text, "%u %u 1", caller_id, outside_id);
	if (count_below_caller > 0)
		length += snprintf(map.text + length, sizeof map.text - (size_t)length, "\n0 %u %u",
		                   range.first, count_below_caller);
	if (caller_id + 1 < range.count)
		snprintf(map.text + length, sizeof map.text - (size_t)length, "\n%u %u %u", caller_id + 1,
		         range.first + caller_id + 1, range.count - caller_id - 1);
	return map;
}

static bool write_file(const char *path, const char *text)
{
	int file = open(path, O_WRONLY | O_CLOEXEC);
	bool is_written = file >= 0 && write(file, text, strlen(text)) >= 0;
	if (file >= 0)
		close(file);
	return is_written;
}

/* Applies the map to a process by running `program`, which is newuidmap(1) or newgidmap(1). */
static bool apply_id_map(const char *program, pid_t pid, struct id_map map)
{
	char command[256];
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
static int start_map_helper(uid_t user, gid_t group, pid_t *child)
{
	int wake_pipe[2];
	pid_t pid = getpid();
	struct id_range uid_range = read_subordinate_ids("/etc/subuid"),
			gid_range = read_subordinate_ids("/etc/subgid");
	if (uid_range.count == 0 || gid_range.count == 0 || pipe2(wake_pipe, O_CLOEXEC) < 0)
		return -1;
	*child = fork();
	if (*child == 0) {
		char byte;
		close(wake_pipe[1]);
		bool is_mapped = read(wake_pipe[0], &byte, 1) == 1 &&
		                 apply_id_map("newuidmap", pid, format_id_map(user, getuid(), uid_range)) &&
		                 apply_id_map("newgidmap", pid, format_id_map(group, getgid(), gid_range));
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

bool enter_namespaces(struct remote_fs *fs, uid_t user, gid_t group)
{
	pid_t child = -1;
	const struct id_range no_subordinate_ids = {0};
	fs->maps_all_ids = true;
	if (user == 0 && geteuid() == 0)
		return unshare(CLONE_NEWNS) == 0;
	int wake_pipe = start_map_helper(user, group, &child);
	struct id_map uid_map = format_id_map(user, geteuid(), no_subordinate_ids),
		      gid_map = format_id_map(group, getegid(), no_subordinate_ids);
	bool has_namespaces = unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0;
	int error = errno;
	fs->maps_all_ids = finish_map_helper(wake_pipe, child, has_namespaces);
	errno = error;
	return has_namespaces && (fs->maps_all_ids || (write_file("/proc/self/setgroups", "deny") &&
	                                               write_file("/proc/self/uid_map", uid_map.text) &&
	                                               write_file("/proc/self/gid_map", gid_map.text)));
}
