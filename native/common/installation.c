/* Finds the files of the installation relative to /proc/self/exe, and executes its Node.js. */
#include "installation.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "constants.generated.h"
#include "diagnostic.h"
#include "environment.h"
#include "memory.h"

/*
 * The lowest descriptor number to which lock_installation moves the lock. 63 is the highest number that fits
 * into the kernel's initial descriptor table.
 */
enum { LOCK_DESCRIPTOR_MIN = 63 };

/*
 * The option that disables the debugger port, which Node.js opens on SIGUSR1, and through which every local
 * user can run code. It names a multicast address, to which Linux never binds a TCP socket, so that opening
 * the port fails. The obvious remedies do not work: --disable-sigusr1 leaves the signal blocked, so that srun
 * could not forward it, and a signal handler in JavaScript would be installed too late.
 */
static char disable_debugger_option[] = "--inspect-port=[ff02::1]:0";

bool build_installed_path(int levels_up, const char *name, char path[PATH_MAX])
{
	ssize_t length = readlink("/proc/self/exe", path, PATH_MAX - 1);
	if (length < 0)
		return false;
	for (; length > 0 && levels_up > 0; length -= 1)
		levels_up -= path[length - 1] == '/';
	snprintf(path + length, (size_t)(PATH_MAX - length), "/%s", name);
	return true;
}

int64_t read_installation_time_ms(void)
{
	char path[PATH_MAX];
	struct stat status;
	if (!build_installed_path(2, "digest", path) || stat(path, &status) < 0)
		return 0;
	return (int64_t)status.st_ctim.tv_sec * 1000 + status.st_ctim.tv_nsec / 1000000;
}

static int open_installation_lock(void)
{
	char path[PATH_MAX];
	int file = build_installed_path(2, "digest", path) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	if (file >= 0)
		flock(file, LOCK_SH | LOCK_NB);
	return file;
}

void lock_installation(void)
{
	int file = open_installation_lock();
	if (file < 0)
		return;
	/*
	 * Move the lock to a high descriptor, because a low one could be mistaken for an inherited descriptor,
	 * such as the pipe of make's jobserver. If the open file limit does not allow such a high number, the
	 * process has no descriptor to spare, so it runs without the lock.
	 */
	fcntl(file, F_DUPFD_CLOEXEC, LOCK_DESCRIPTOR_MIN);
	close(file);
}

/* Builds a path with build_installed_path, and prints the reason if that fails. */
static bool build_installed_path_or_report(int levels_up, const char *name, char path[PATH_MAX])
{
	if (build_installed_path(levels_up, name, path))
		return true;
	print_diagnostic("cannot locate the dsh installation: /proc/self/exe: %s", strerror(errno));
	return false;
}

/*
 * Prints why Node.js could not be executed. If Node.js is dynamically linked, the installation contains only a
 * symbolic link to it. The link's target may have been removed after dsh was installed.
 */
static void print_exec_error(const char *nodejs)
{
	const char *reason = strerror(errno);
	char target[PATH_MAX] = "";
	if (readlink(nodejs, target, sizeof target - 1) < 0)
		print_diagnostic("cannot run %s: %s; reinstall dsh", nodejs, reason);
	else
		print_diagnostic("cannot run Node.js at %s: %s; restore it, or reinstall dsh", target,
		                 reason);
}

/*
 * Renames the environment variables that configure Node.js and its libraries, because they are meant for the
 * user's programs. src/os/processes/hidden-variables.ts restores them.
 */
static void hide_nodejs_variables(void)
{
	static const char *const prefixes[] = {"NODE_", "UV_", "OPENSSL_", NULL};
	for (char **entry = environ; *entry != NULL; entry += 1)
		if (has_any_prefix(*entry, prefixes)) {
			char *hidden = allocate(sizeof HIDDEN_VARIABLE_PREFIX + strlen(*entry), 1);
			*entry = strcat(strcpy(hidden, HIDDEN_VARIABLE_PREFIX), *entry);
		}
}

/* Returns whether libatomic is in one of the directories that the dynamic loader always searches. */
static bool has_system_libatomic(void)
{
	struct utsname system;
	char multiarch_path[PATH_MAX];
	uname(&system);
	snprintf(multiarch_path, sizeof multiarch_path, "/usr/lib/%s-linux-gnu/libatomic.so.1",
	         system.machine);
	return access(multiarch_path, F_OK) == 0 || access("/usr/lib64/libatomic.so.1", F_OK) == 0;
}

/*
 * Makes a copied Node.js load this installation's libatomic, which minimal systems lack.
 * src/os/processes/bundled-library.ts removes the setting before any other process can inherit it.
 */
static void preload_libatomic_if_needed(void)
{
	char path[PATH_MAX];
	if (has_system_libatomic() || !build_installed_path(1, "libatomic.so.1", path) ||
	    access(path, R_OK) < 0)
		return;
	const char *others = getenv("LD_PRELOAD");
	char *value = allocate(sizeof LIBATOMIC_PRELOAD + (others == NULL ? 0 : 1 + strlen(others)), 1);
	strcpy(value, LIBATOMIC_PRELOAD);
	if (others != NULL)
		strcat(strcat(value, ":"), others);
	setenv("LD_PRELOAD", value, 1);
	free(value);
}

/* Executes a script with bash -p. On NixOS and Guix, which have no /bin/bash, /bin/sh is bash. */
static void exec_bash_script(char *const command[])
{
	char **arguments = prepend_arguments((char *[]){"bash", "-p"}, 2, command);
	execv("/bin/bash", arguments);
	execv("/bin/sh", arguments);
}

void exec_nodejs(char *const arguments[])
{
	char nodejs[PATH_MAX];
	/*
	 * Ignore SIGUSR1, which would terminate the process if it arrived before Node.js installs its handler.
	 */
	signal(SIGUSR1, SIG_IGN);
	if (!build_installed_path_or_report(1, "node", nodejs))
		return;
	struct stat status;
	bool has_own_nodejs = lstat(nodejs, &status) == 0;
	if (has_own_nodejs && S_ISREG(status.st_mode))
		preload_libatomic_if_needed();
	/*
	 * The lock's descriptor must survive the exec. Node.js then marks it close-on-exec, so child processes
	 * do not inherit the lock.
	 */
	int lock = open_installation_lock();
	if (lock > STDERR_FILENO)
		fcntl(lock, F_SETFD, 0);
	else if (lock >= 0)
		fcntl(lock, F_DUPFD, STDERR_FILENO + 1);
	hide_nodejs_variables();
	char **command = prepend_arguments((char *[]){nodejs, disable_debugger_option}, 2, arguments);
	if (has_own_nodejs) {
		execv(nodejs, command);
	} else {
		build_installed_path(3, "packaging/system-node", nodejs);
		exec_bash_script(command);
	}
	print_exec_error(nodejs);
}

void exec_script(const char *name, char *const arguments[])
{
	char script[PATH_MAX];
	if (!build_installed_path_or_report(2, name, script))
		_exit(EXIT_NOT_STARTED);
	if (access(script, R_OK) < 0)
		print_diagnostic("cannot run %s: %s; reinstall dsh", script, strerror(errno));
	else
		exec_nodejs(prepend_arguments((char *[]){script}, 1, arguments));
	_exit(EXIT_NOT_STARTED);
}
