/*
 * Reads the caller's directory, environment and process attributes, and encodes them as protocol fields
 * (fields.h).
 */
#include "caller.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "command-paths.h"
#include "descriptors.h"
#include "environment.h"
#include "fields.generated.h"
#include "frame.h"
#include "process/signals.h"

bool is_valid_variable(const char *entry)
{
	const char *end = strchr(entry, '=');
	return end != NULL && end > entry;
}

static bool has_dot_components(const char *path)
{
	for (const char *at = strstr(path, "/."); at != NULL; at = strstr(at + 1, "/."))
		if (at[2] == '\0' || at[2] == '/' || (at[2] == '.' && (at[3] == '\0' || at[3] == '/')))
			return true;
	return false;
}

/* Reads the current directory from /proc, because getcwd(3) fails if a parent directory is unreadable. */
const char *physical_directory(void)
{
	static char path[PATH_MAX];
	return read_symlink(AT_FDCWD, "/proc/self/cwd", path, sizeof path);
}

/*
 * Returns whether `path` names the file that the stat(2) result `expected` describes. If `path` names a
 * different file, sets errno to 0.
 */
static bool is_same_file(const char *path, const struct stat *expected)
{
	struct stat found;
	errno = 0;
	return stat(path, &found) == 0 && found.st_dev == expected->st_dev &&
	       found.st_ino == expected->st_ino;
}

const char *caller_directory(struct outcome *outcome)
{
	const char *pwd = getenv("PWD");
	struct stat current;
	if (stat(".", &current) < 0) {
		const char *reason = strerror(errno);
		const char *path = physical_directory();
		outcome_not_started(outcome,
		                    "cannot enter the current directory, %s: %s; "
		                    "change to another one",
		                    path[0] != '\0' ? path : ".", reason);
		return NULL;
	}
	if (pwd != NULL && pwd[0] == '/' && !has_dot_components(pwd) && is_same_file(pwd, &current))
		return pwd;
	/*
	 * Verify the physical path, because /proc reports it as `/` if the filesystem was unmounted. EACCES
	 * means that a parent directory lacks search permission; in that case, accept the path unverified.
	 */
	const char *path = current.st_nlink > 0 ? physical_directory() : "";
	if (path[0] != '\0' && (is_same_file(path, &current) || errno == EACCES))
		return path;
	outcome_not_started(outcome, "the current directory was removed or unmounted; "
	                             "change to another one");
	return NULL;
}

static void put_environment(struct buffer *buffer)
{
	for (char **entry = environ; *entry != NULL; entry += 1) {
		if (!is_valid_variable(*entry) || is_session_variable(*entry))
			continue;
		if (strncmp(*entry, "PATH=", 5) == 0)
			put_search_path(buffer, *entry);
		else
			put_command_environment(buffer, *entry);
	}
}

static void put_resource_limits(struct buffer *buffer)
{
	for (uint8_t resource = 0; resource < RLIM_NLIMITS; resource += 1) {
		struct rlimit limit;
		if (getrlimit(resource, &limit) < 0)
			continue;
		/* RLIM_INFINITY has all bits set, which is also the protocol's value for "unlimited". */
		put_command_limits(buffer,
		                   (struct resource_limit){resource, 0, limit.rlim_cur, limit.rlim_max});
	}
}

static void put_groups(struct buffer *buffer)
{
	gid_t groups[GROUPS_MAX];
	int count = getgroups(GROUPS_MAX, groups);
	for (int i = 0; i < count; i += 1)
		put_command_groups(buffer, groups[i]);
}

/* Returns the ignored signals as a bit mask, with signal 1 in bit 0. */
static uint64_t ignored_signals(void)
{
	uint64_t ignored = 0;
	for (int number = 1; number <= SIGNAL_NUMBER_MAX; number += 1)
		if (is_signal_ignored(number))
			ignored |= UINT64_C(1) << (number - 1);
	return ignored;
}

void put_caller_attributes(struct buffer *buffer)
{
	mode_t mask = umask(0);
	umask(mask);
	put_environment(buffer);
	put_command_umask(buffer, mask);
	put_command_nice(buffer, (uint64_t)(getpriority(PRIO_PROCESS, 0) + NICE_OFFSET));
	put_resource_limits(buffer);
	put_groups(buffer);
	put_command_ignored_signals(buffer, ignored_signals());
}
