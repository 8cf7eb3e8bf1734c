#include "program.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "clock.h"
#include "memory.h"

enum {
	TEXT_BYTES = 4096,
	NAME_BYTES = 64,
	/* systemd moves the process a moment after its answer. */
	MOVE_MS = 2000,
	LOOK_AGAIN_NS = 2000000,
};

static bool is_in(const char *scope)
{
	char text[TEXT_BYTES];
	int file = open("/proc/self/cgroup", O_RDONLY | O_CLOEXEC);
	if (file < 0)
		return false;
	ssize_t length = read(file, text, sizeof text - 1);
	text[length > 0 ? length : 0] = '\0';
	close(file);
	return strstr(text, scope) != NULL;
}

/* Asks systemd for a scope: a cgroup with a limit, which it removes with the last process. */
static bool enter_scope(uint64_t bytes)
{
	char scope[NAME_BYTES], call[TEXT_BYTES];
	snprintf(scope, sizeof scope, "dsh-%d-%" PRId64 ".scope", getpid(), now_ms());
	snprintf(call, sizeof call,
	         "busctl --%s call org.freedesktop.systemd1 /org/freedesktop/systemd1 "
	         "org.freedesktop.systemd1.Manager StartTransientUnit 'ssa(sv)a(sa(sv))' %s fail "
	         "4 PIDs au 1 %d MemoryMax t %" PRIu64 " MemorySwapMax t 0 "
	         "CollectMode s inactive-or-failed 0 </dev/null >/dev/null 2>&1",
	         getuid() == 0 ? "system" : "user", scope, getpid(), bytes);
	/* If the caller ignores SIGCHLD, nobody would learn how the child ended. */
	void (*before)(int) = signal(SIGCHLD, SIG_DFL);
	int status = system(call);
	signal(SIGCHLD, before);
	int64_t deadline_ms = now_ms() + MOVE_MS;
	while (status == 0 && !is_in(scope) && now_ms() < deadline_ms)
		nanosleep(&(struct timespec){.tv_nsec = LOOK_AGAIN_NS}, NULL);
	return status == 0 && is_in(scope);
}

void limit_memory(uint64_t bytes)
{
	if (bytes == 0)
		return;
	int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	if (score >= 0) {
		dprintf(score, "1000");
		close(score);
	}
	/* Not the address space: programs for GPUs reserve much more than they use. */
	if (!enter_scope(bytes))
		setrlimit(RLIMIT_DATA, &(struct rlimit){bytes, bytes});
}

bool is_program(const char *name)
{
	char path[PATH_MAX];
	struct stat status;
	const char *element = getenv("PATH");
	if (strchr(name, '/') != NULL)
		return access(name, F_OK) == 0;
	while (name[0] != '\0' && element != NULL) {
		int length = (int)strcspn(element, ":");
		snprintf(path, sizeof path, "%.*s%s%s", length, element, length > 0 ? "/" : "", name);
		/* `.` names a directory in each element. */
		if (access(path, X_OK) == 0 && stat(path, &status) == 0 && S_ISREG(status.st_mode))
			return true;
		element = element[length] == ':' ? element + length + 1 : NULL;
	}
	return false;
}

void explain_missing(const char *name, struct failure *failure)
{
	const char *reason = "command not found";
	/* Then what is missing is its interpreter. */
	if (is_program(name))
		reason = "cannot execute: required file not found";
	else if (strpbrk(name, " =;|&<>") != NULL)
		reason = "command not found; for shell syntax, use --sh before it";
	else if (strchr(name, '/') != NULL)
		reason = strerror(ENOENT);
	failure_set(failure, FAILURE_NOT_FOUND, "%s: %s", name, reason);
}

/* Whether the program itself is at fault, or this node: then it may run on another one. */
static enum failure_reason error_reason(int error)
{
	switch (error) {
	case E2BIG:
	case EACCES:
	case EISDIR:
	case ELOOP:
	case ENAMETOOLONG:
	case ENOEXEC:
	case ENOTDIR:
	case EPERM:
	case ETXTBSY:
		return FAILURE_NOT_EXECUTABLE;
	default:
		return FAILURE_SPAWN_FAILED;
	}
}

/* The last element of PATH is no directory, or its file server does not answer. execvp(3) goes on after these. */
static bool is_of_path(int error)
{
	return error == ENOTDIR || error == ESTALE || error == ENODEV || error == ETIMEDOUT;
}

/* A script without `#!`. glibc's execvp(3) runs it, musl's does not. */
static void run_by_shell(char *const arguments[])
{
	static char *const start[] = {"sh", "-c", "exec \"$0\" \"$@\""};
	enum { START_WORDS = sizeof start / sizeof start[0] };
	size_t count = 0;
	while (arguments[count] != NULL)
		count += 1;
	char **words = allocate(START_WORDS + count + 1, sizeof(char *));
	memcpy(words, start, sizeof start);
	memcpy(words + START_WORDS, arguments, count * sizeof(char *));
	execv("/bin/sh", words);
	free(words);
	errno = ENOEXEC;
}

void become_program(char *const arguments[], struct failure *failure)
{
	const char *name = arguments[0];
	struct stat status;
	execvp(name, arguments);
	if (errno == ENOEXEC)
		run_by_shell(arguments);
	int error = errno;
	if (error == ENOENT || (strchr(name, '/') == NULL && is_of_path(error))) {
		explain_missing(name, failure);
		return;
	}
	if (error == EACCES && strchr(name, '/') != NULL && stat(name, &status) == 0 &&
	    S_ISDIR(status.st_mode))
		error = EISDIR;
	failure_set(failure, error_reason(error), "%s: %s", name, strerror(error));
}
