/*
 * The namespaces of a view. Root can mount without more ado. Other users need a namespace of users for that, in which
 * they have the caller's numbers. So `id` and the owners of files are as on the caller's machine.
 *
 * If this node has newuidmap(1) and numbers for the user in subuid(5), all other users of the caller's machine have their
 * numbers there as well. Otherwise their files belong to nobody.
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

/* A map, as in user_namespaces(7): lines `INSIDE OUTSIDE COUNT`. */
struct map_text {
	char text[160];
};

/* Which numbers the node keeps for the user: a line `USER:FIRST:COUNT` of subuid(5). */
struct spare {
	unsigned first;
	unsigned count;
};

static struct spare find_spare(const char *file)
{
	char line[256], number[16];
	struct spare spare = {0};
	const char *name = getenv("LOGNAME");
	FILE *lines = fopen(file, "re");
	snprintf(number, sizeof number, "%u", getuid());
	while (lines != NULL && spare.count == 0 && fgets(line, sizeof line, lines) != NULL) {
		char *rest = strchr(line, ':');
		if (rest == NULL)
			continue;
		*rest = '\0';
		bool is_own = strcmp(line, number) == 0 || (name != NULL && strcmp(line, name) == 0);
		if (is_own && sscanf(rest + 1, "%u:%u", &spare.first, &spare.count) != 2)
			spare.count = 0;
	}
	if (lines != NULL)
		fclose(lines);
	return spare;
}

/* The caller is this user, and all others have spare numbers. */
static struct map_text write_map(unsigned caller, unsigned own, struct spare spare)
{
	struct map_text map;
	unsigned below = caller < spare.count ? caller : spare.count;
	int length = snprintf(map.text, sizeof map.text, "%u %u 1", caller, own);
	if (below > 0)
		length += snprintf(map.text + length, sizeof map.text - (size_t)length, "\n0 %u %u",
		                   spare.first, below);
	if (caller + 1 < spare.count)
		snprintf(map.text + length, sizeof map.text - (size_t)length, "\n%u %u %u", caller + 1,
		         spare.first + caller + 1, spare.count - caller - 1);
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

/* Gives the process the map, as newuidmap(1) and newgidmap(1) do for users who have spare numbers. */
static bool set_map(const char *program, pid_t process, struct map_text map)
{
	char command[256];
	for (char *at = map.text; (at = strchr(at, '\n')) != NULL;)
		*at = ' ';
	snprintf(command, sizeof command, "%s %d %s 2>/dev/null", program, process, map.text);
	return system(command) == 0;
}

/*
 * Only a process outside of the new namespace may write such a map. So a child waits until the namespace
 * is there. Returns the child's pipe, or -1.
 */
static int start_mapping(uid_t user, gid_t group, pid_t *child)
{
	int ready[2];
	pid_t process = getpid();
	struct spare users = find_spare("/etc/subuid"), groups = find_spare("/etc/subgid");
	if (users.count == 0 || groups.count == 0 || pipe2(ready, O_CLOEXEC) < 0)
		return -1;
	*child = fork();
	if (*child == 0) {
		char byte;
		close(ready[1]);
		bool is_mapped = read(ready[0], &byte, 1) == 1 &&
		                 set_map("newuidmap", process, write_map(user, getuid(), users)) &&
		                 set_map("newgidmap", process, write_map(group, getgid(), groups));
		_exit(is_mapped ? 0 : 1);
	}
	close(ready[0]);
	return ready[1];
}

static bool map_everybody(int ready, pid_t child, bool is_entered)
{
	int status = -1;
	if (ready < 0)
		return false;
	/* Without a byte, the child gives up. */
	bool is_told = is_entered && write(ready, "", 1) == 1;
	close(ready);
	waitpid(child, &status, 0);
	return is_told && status == 0;
}

bool enter_namespaces(struct node *node, uid_t user, gid_t group)
{
	pid_t child = -1;
	const struct spare none = {0};
	node->knows_everybody = true;
	if (user == 0 && geteuid() == 0)
		return unshare(CLONE_NEWNS) == 0;
	int ready = start_mapping(user, group, &child);
	struct map_text users = write_map(user, geteuid(), none), groups = write_map(group, getegid(), none);
	bool is_entered = unshare(CLONE_NEWUSER | CLONE_NEWNS) == 0;
	int error = errno;
	node->knows_everybody = map_everybody(ready, child, is_entered);
	errno = error;
	return is_entered && (node->knows_everybody || (write_file("/proc/self/setgroups", "deny") &&
	                                                write_file("/proc/self/uid_map", users.text) &&
	                                                write_file("/proc/self/gid_map", groups.text)));
}
