/* Searches arguments, make's flags and file names for signs of what a descriptor is for. */
#include "descriptor-uses.h"

#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "local/run-local.h"

static bool starts_with_number(const char *text, int number)
{
	char *end;
	return isdigit((unsigned char)text[0]) && strtol(text, &end, 10) == number &&
	       !isalpha((unsigned char)*end);
}

static bool has_number_after(const char *text, const char *prefix, int number)
{
	for (const char *at = text; (at = strstr(at, prefix)) != NULL; at += 1)
		if (starts_with_number(at + strlen(prefix), number))
			return true;
	return false;
}

/* Returns whether a script has a flock(1) command whose only operand is the descriptor. */
static bool has_flock_command(const char *script, int descriptor)
{
	for (const char *at = script; (at = strstr(at, "flock ")) != NULL; at += 1) {
		const char *end = at + strcspn(at, ";&|)\n"), *word = at, *last;
		do {
			last = word;
			word += strcspn(word, " ");
			word += strspn(word, " ");
		} while (word < end && strchr("-$\".0123456789", *word) != NULL);
		if (word >= end && starts_with_number(last, descriptor))
			return true;
	}
	return false;
}

/* Returns whether a script opens a descriptor of its own with this number, as in `9>lock`. */
static bool opens_descriptor(const char *script, int descriptor)
{
	for (const char *at = script; (at = strpbrk(at, " \t)}")) != NULL; at += 1) {
		const char *rest = at + 1 + strspn(at + 1, "0123456789");
		if ((*rest == '<' || *rest == '>') && starts_with_number(at + 1, descriptor) &&
		    strncmp(rest + 1, "&-", 2) != 0)
			return true;
	}
	return false;
}

int find_descriptor_uses(char *const argv[], int descriptor)
{
	int uses = 0;
	bool follows_flock = false;
	for (; *argv != NULL; argv += 1) {
		const char *text = *argv, *slash = strrchr(text, '/');
		if (has_number_after(text, "/dev/fd/", descriptor) ||
		    has_number_after(text, "/proc/self/fd/", descriptor))
			uses |= USE_PATH;
		if (opens_descriptor(text, descriptor))
			continue;
		if (has_number_after(text, ">&", descriptor) || has_number_after(text, "<&", descriptor))
			uses |= USE_REDIRECTION;
		if (has_flock_command(text, descriptor) ||
		    (follows_flock && argv[1] == NULL && starts_with_number(text, descriptor)))
			uses |= USE_LOCK;
		follows_flock = strcmp(slash != NULL ? slash + 1 : text, "flock") == 0 ||
		                (follows_flock && (text[0] == '-' || isdigit((unsigned char)text[0])));
	}
	return uses;
}

static bool is_pipe_with_inode(int descriptor, ino_t inode)
{
	struct stat status;
	return fstat(descriptor, &status) == 0 && S_ISFIFO(status.st_mode) && status.st_ino == inode;
}

/* make closes the pipe for most recipes, but still names its numbers, which a recipe may then reuse. */
static bool is_jobserver(const char *variable, const struct stat *status)
{
	int reader, writer;
	for (const char *at = getenv(variable); at != NULL && (at = strstr(at, "--jobserver-")) != NULL;
	     at += 1)
		if (sscanf(at, "%*[^=]=%9d,%9d", &reader, &writer) == 2 &&
		    is_pipe_with_inode(reader, status->st_ino) && is_pipe_with_inode(writer, status->st_ino))
			return true;
	return false;
}

static bool has_named_unix_peer(int descriptor)
{
	struct sockaddr_un peer = {0};
	getpeername(descriptor, (struct sockaddr *)&peer, &(socklen_t){sizeof peer});
	return peer.sun_family == AF_UNIX && peer.sun_path[0] != '\0';
}

bool is_internal_descriptor(int descriptor, const struct stat *status)
{
	if (S_ISFIFO(status->st_mode))
		return is_jobserver("MAKEFLAGS", status) || is_jobserver("CARGO_MAKEFLAGS", status);
	return descriptor >= AGENT_SOCKET_DESCRIPTOR_MIN && has_named_unix_peer(descriptor);
}

bool looks_like_lock_file(const struct input_file *file)
{
	char path[PATH_MAX];
	if (file->status.st_size > 0 || !find_input_path(file, path))
		return false;
	const char *name = strrchr(path, '/'), *word = strcasestr(name, "lock");
	/* "block" and "clock" do not count. */
	return (word != NULL && strchr("bcBC", word[-1]) == NULL) || strstr(name, ".lck") != NULL ||
	       strstr(path, "/lock/") != NULL || strstr(path, "/locks/") != NULL;
}

int find_substituted_descriptor(char *const argv[])
{
	for (char *const *each = argv; *each != NULL; each += 1) {
		const char *path = strstr(*each, "/fd/");
		int number = path == NULL ? -1 : atoi(path + strlen("/fd/"));
		if (number > 2 && fcntl(number, F_GETFD) == 0 &&
		    find_descriptor_uses(argv, number) & USE_PATH)
			return number;
	}
	return -1;
}
