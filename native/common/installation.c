#include "installation.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "diagnostic.h"
#include "memory.h"

/* The highest descriptor for which the kernel need not enlarge its table. */
enum { LOCK_DESCRIPTOR_MIN = 63 };

/*
 * On SIGUSR1, Node.js opens a debugger port through which every local user can run code. --disable-sigusr1 does
 * not exist in Node.js 20, and a JavaScript handler is installed too late. So the debugger gets a multicast
 * address, to which Linux never binds a TCP socket.
 */
static char no_debugger[] = "--inspect-port=[ff02::1]:0";

/* Finds NAME in dist/MACHINE (`levels` 1) or in dist (2). Symbolic links to this program do not matter. */
static bool find_file(int levels, const char *name, char path[PATH_MAX])
{
	ssize_t length = readlink("/proc/self/exe", path, PATH_MAX - 1);
	if (length < 0)
		return false;
	for (; length > 0 && levels > 0; length -= 1)
		levels -= path[length - 1] == '/';
	snprintf(path + length, (size_t)(PATH_MAX - length), "/%s", name);
	return true;
}

static int lock_installation(void)
{
	char path[PATH_MAX];
	int file = find_file(2, "digest", path) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	if (file >= 0)
		flock(file, LOCK_SH | LOCK_NB);
	return file;
}

void hold_installation(void)
{
	int file = lock_installation();
	if (file < 0)
		return;
	/*
	 * A low number could be mistaken for a descriptor of the caller, such as make's jobserver. A process that is
	 * limited to fewer descriptors needs them all, and goes without the lock.
	 */
	fcntl(file, F_DUPFD_CLOEXEC, LOCK_DESCRIPTOR_MIN);
	close(file);
}

/* Like find_file, but prints why it failed. */
static bool require_file(int levels, const char *name, char path[PATH_MAX])
{
	if (find_file(levels, name, path))
		return true;
	complain("/proc/self/exe does not say where dsh is: %s", strerror(errno));
	return false;
}

/* A shared-library Node.js is only linked, so it may have been removed since dsh was installed. */
static void complain_about_node(const char *node)
{
	const char *reason = strerror(errno);
	char target[PATH_MAX] = "";
	if (readlink(node, target, sizeof target - 1) < 0)
		complain("cannot run %s: %s; reinstall dsh", node, reason);
	else
		complain("cannot run Node.js at %s: %s; restore it, or reinstall dsh", target, reason);
}

static char **prepend(char *first, char *const rest[])
{
	size_t count = 0;
	while (rest[count] != NULL)
		count += 1;
	char **all = allocate(count + 2, sizeof *all);
	all[0] = first;
	memcpy(all + 1, rest, (count + 1) * sizeof *all);
	return all;
}

void become_node(char *const arguments[])
{
	char node[PATH_MAX];
	/* Until Node.js handles this signal, it would terminate the process. */
	signal(SIGUSR1, SIG_IGN);
	if (!require_file(1, "node", node))
		return;
	/* The lock must survive the exec. Node.js then marks it close-on-exec, so its children do not inherit it. */
	int lock = lock_installation();
	if (lock > STDERR_FILENO)
		fcntl(lock, F_SETFD, 0);
	else if (lock >= 0)
		fcntl(lock, F_DUPFD, STDERR_FILENO + 1);
	execv(node, prepend(node, prepend(no_debugger, arguments)));
	complain_about_node(node);
}

void become_script(const char *name, char *const arguments[])
{
	char script[PATH_MAX];
	if (!require_file(2, name, script))
		return;
	if (access(script, R_OK) < 0)
		complain("cannot run %s: %s; reinstall dsh", script, strerror(errno));
	else
		become_node(prepend(script, arguments));
}
