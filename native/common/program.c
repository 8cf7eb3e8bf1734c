/* Applies the memory limit, executes a program, and translates exec errors into failures. */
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
#include "descriptors.h"
#include "memory.h"
#include "path-search.h"

enum {
	TEXT_BYTES = 4096,
	NAME_BYTES = 64,
	/*
	 * How long to wait for systemd to move this process into its new scope (a cgroup). systemd does so
	 * shortly after the D-Bus call returns.
	 */
	SCOPE_TIMEOUT_MS = 2000,
	POLL_INTERVAL_NS = 2000000,
};

static bool is_in_systemd_scope(const char *scope)
{
	char text[TEXT_BYTES];
	read_small_file(AT_FDCWD, "/proc/self/cgroup", text, sizeof text);
	return strstr(text, scope) != NULL;
}

/*
 * Moves this process into a new systemd scope, which is a cgroup with a memory limit. systemd removes the scope
 * when its last process exits.
 */
static bool enter_memory_limited_scope(uint64_t bytes)
{
	char scope[NAME_BYTES], command[TEXT_BYTES];
	snprintf(scope, sizeof scope, "dsh-%d-%" PRId64 ".scope", getpid(), now_ms());
	snprintf(command, sizeof command,
	         "busctl --%s call org.freedesktop.systemd1 /org/freedesktop/systemd1 "
	         "org.freedesktop.systemd1.Manager StartTransientUnit 'ssa(sv)a(sa(sv))' %s fail "
	         "4 PIDs au 1 %d MemoryMax t %" PRIu64 " MemorySwapMax t 0 "
	         "CollectMode s inactive-or-failed 0 </dev/null >/dev/null 2>&1",
	         getuid() == 0 ? "system" : "user", scope, getpid(), bytes);
	/* system(3) cannot get the child's exit status while SIGCHLD is ignored. */
	void (*old_handler)(int) = signal(SIGCHLD, SIG_DFL);
	int status = system(command);
	signal(SIGCHLD, old_handler);
	int64_t deadline_ms = now_ms() + SCOPE_TIMEOUT_MS;
	while (status == 0 && !is_in_systemd_scope(scope) && now_ms() < deadline_ms)
		nanosleep(&(struct timespec){.tv_nsec = POLL_INTERVAL_NS}, NULL);
	return status == 0 && is_in_systemd_scope(scope);
}

void limit_memory(uint64_t bytes)
{
	if (bytes == 0)
		return;
	write_setting("/proc/self/oom_score_adj", "1000");
	/* RLIMIT_AS would not work, because GPU programs reserve far more address space than they use. */
	if (!enter_memory_limited_scope(bytes))
		setrlimit(RLIMIT_DATA, &(struct rlimit){bytes, bytes});
}

bool program_exists(const char *name)
{
	char path[PATH_MAX];
	return find_executable(name, getenv("PATH"), path) && access(path, F_OK) == 0;
}

void describe_missing_program(const char *name, struct failure *failure)
{
	const char *reason = "command not found";
	/*
	 * If exec reports a missing file although the program exists, the missing file is the program's
	 * interpreter.
	 */
	if (program_exists(name))
		reason = "cannot execute: required file not found";
	else if (strpbrk(name, " =;|&<>") != NULL)
		reason = "command not found; for shell syntax, use --sh before it";
	else if (strchr(name, '/') != NULL)
		reason = strerror(ENOENT);
	failure_set(failure, FAILURE_NOT_FOUND, "%s: %s", name, reason);
}

/*
 * Decides whether an exec error is caused by the program (FAILURE_NOT_EXECUTABLE) or by this node
 * (FAILURE_SPAWN_FAILED). In the latter case, the command may still succeed on another node.
 */
static enum failure_reason classify_exec_error(int error)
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

/*
 * Returns whether an error of execvp(3) concerns an element of PATH rather than the program: the element is not
 * a directory, or its NFS server does not respond. execvp skips such elements, but leaves the error in errno if
 * the element is the last one.
 */
static bool is_path_element_error(int error)
{
	return error == ENOTDIR || error == ESTALE || error == ENODEV || error == ETIMEDOUT;
}

/*
 * Uses /bin/sh to execute a script that has no `#!` line. glibc's execvp(3) does this itself, but musl's does
 * not.
 */
static void exec_with_shell(char *const arguments[])
{
	static char *const prefix[] = {"sh", "-c", "exec \"$0\" \"$@\""};
	char **argv = prepend_arguments(prefix, sizeof prefix / sizeof prefix[0], arguments);
	execv("/bin/sh", argv);
	free(argv);
	errno = ENOEXEC;
}

void exec_program(char *const arguments[], struct failure *failure)
{
	const char *name = arguments[0];
	struct stat status;
	execvp(name, arguments);
	if (errno == ENOEXEC)
		exec_with_shell(arguments);
	int error = errno;
	if (error == ENOENT || (strchr(name, '/') == NULL && is_path_element_error(error))) {
		describe_missing_program(name, failure);
		return;
	}
	if (error == EACCES && strchr(name, '/') != NULL && stat(name, &status) == 0 &&
	    S_ISDIR(status.st_mode))
		error = EISDIR;
	failure_set(failure, classify_exec_error(error), "%s: %s", name, strerror(error));
}
