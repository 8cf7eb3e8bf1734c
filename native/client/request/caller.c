#include "caller.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bytes.h"
#include "fields.h"
#include "frame.h"
#include "host-variables.h"
#include "memory.h"

bool is_variable(const char *entry)
{
	const char *end = strchr(entry, '=');
	return end != NULL && end > entry;
}

static bool has_dots(const char *path)
{
	for (const char *at = strstr(path, "/."); at != NULL; at = strstr(at + 1, "/."))
		if (at[2] == '\0' || at[2] == '/' || (at[2] == '.' && (at[3] == '\0' || at[3] == '/')))
			return true;
	return false;
}

/* Not getcwd(3), which fails if a parent directory is not readable. */
const char *kernel_path(void)
{
	static char path[PATH_MAX];
	ssize_t length = readlink("/proc/self/cwd", path, sizeof path - 1);
	path[length > 0 ? length : 0] = '\0';
	return path;
}

/* If `path` is another directory, errno is 0. */
static bool is_directory(const char *path, const struct stat *wanted)
{
	struct stat found;
	errno = 0;
	return stat(path, &found) == 0 && found.st_dev == wanted->st_dev && found.st_ino == wanted->st_ino;
}

const char *caller_directory(struct outcome *outcome)
{
	const char *named = getenv("PWD");
	struct stat here;
	if (stat(".", &here) < 0) {
		const char *reason = strerror(errno);
		const char *path = kernel_path();
		outcome_not_started(outcome,
		                    "cannot enter the current directory, %s: %s; "
		                    "change to another one",
		                    path[0] != '\0' ? path : ".", reason);
		return NULL;
	}
	if (named != NULL && named[0] == '/' && !has_dots(named) && is_directory(named, &here))
		return named;
	/*
	 * In an unmounted file system the kernel's path is `/`. A path below a directory that we
	 * may not enter cannot be compared.
	 */
	const char *path = here.st_nlink > 0 ? kernel_path() : "";
	if (path[0] != '\0' && (is_directory(path, &here) || errno == EACCES))
		return path;
	outcome_not_started(outcome, "the current directory was removed or unmounted; "
	                             "change to another one");
	return NULL;
}

/*
 * Removes an option and its value from make's. Definitions of variables follow `-- `; they may contain
 * anything. Returns whether the option was there.
 */
static bool remove_option(char *options, const char *name)
{
	size_t length = strlen(name);
	for (char *at = options; *at != '\0'; at += strcspn(at, " ")) {
		char *word = at + strspn(at, " ");
		if (strncmp(word, "-- ", 3) == 0)
			return false;
		if (strncmp(word, name, length) == 0 && strchr("= ", word[length]) != NULL) {
			const char *end = word + strcspn(word, " ");
			memmove(at, end, strlen(end) + 1);
			return true;
		}
		at = word;
	}
	return false;
}

/*
 * Leaves out the job server and the lock that orders output: pipes and files of this machine. `-j8`
 * stays, so make on the node starts a job server of its own for as many jobs. cargo, and GNU make before
 * 4.2, write only `-j` beside their job server. Alone it would mean no limit, so it goes as well.
 */
static void put_make_flags(struct buffer *buffer, const char *variable)
{
	char *copy = copy_text(variable);
	char *options = strchr(copy, '=') + 1;
	bool is_old = remove_option(options, "--jobserver-fds");
	if (remove_option(options, "--jobserver-auth") || is_old)
		remove_option(options, "-j");
	remove_option(options, "--sync-mutex");
	put_text(buffer, TAG_VARIABLE, copy);
	free(copy);
}

/* cargo lends its job server to rustc and to build scripts, which pass it on to make. */
static bool has_make_flags(const char *variable)
{
	return has_same_name(variable, "MAKEFLAGS") || has_same_name(variable, "MFLAGS") ||
	       has_same_name(variable, "CARGO_MAKEFLAGS");
}

static void put_variables(struct buffer *buffer)
{
	for (char **entry = environ; *entry != NULL; entry += 1) {
		if (!is_variable(*entry) || is_host_variable(*entry))
			continue;
		if (has_make_flags(*entry))
			put_make_flags(buffer, *entry);
		else
			put_text(buffer, TAG_VARIABLE, *entry);
	}
}

static void put_limits(struct buffer *buffer)
{
	for (int resource = 0; resource < RLIM_NLIMITS; resource += 1) {
		uint8_t bytes[LIMIT_BYTES] = {(uint8_t)resource};
		struct rlimit limit;
		if (getrlimit(resource, &limit) < 0)
			continue;
		/* RLIM_INFINITY has all bits set, just as "unlimited" in the protocol. */
		write_u64(bytes + 2, limit.rlim_cur);
		write_u64(bytes + 10, limit.rlim_max);
		put_bytes(buffer, TAG_LIMIT, bytes, sizeof bytes);
	}
}

static void put_groups(struct buffer *buffer)
{
	gid_t groups[GROUPS_MAX];
	uint8_t bytes[GROUPS_MAX * GROUP_BYTES];
	int count = getgroups(GROUPS_MAX, groups);
	for (int i = 0; i < count; i += 1)
		write_u32(bytes + i * GROUP_BYTES, groups[i]);
	if (count > 0)
		put_bytes(buffer, TAG_GROUPS, bytes, (size_t)count * GROUP_BYTES);
}

/* The signals that this process was told to ignore, as bits from signal 1 on. */
static uint64_t ignored_signals(void)
{
	uint64_t ignored = 0;
	struct sigaction action;
	for (int number = 1; number <= SIGNALS_MAX; number += 1)
		if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN)
			ignored |= UINT64_C(1) << (number - 1);
	return ignored;
}

void put_caller(struct buffer *buffer)
{
	mode_t mask = umask(0);
	umask(mask);
	put_variables(buffer);
	put_number(buffer, TAG_UMASK, mask);
	put_number(buffer, TAG_NICE, (uint64_t)(getpriority(PRIO_PROCESS, 0) + NICE_ORIGIN));
	put_limits(buffer);
	put_groups(buffer);
	put_number_if(buffer, TAG_IGNORED_SIGNALS, ignored_signals());
}
