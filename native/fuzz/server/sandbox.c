/* Creates the sandbox in which the file server is fuzzed, so that no request can reach this machine's files. */
#include <errno.h>
#include <linux/capability.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "descriptors.h"
#include "diagnostic.h"
#include "harness.h"

/* The user and group in the sandbox. The file server treats root differently. */
enum { SANDBOX_ID = 1000 };

_Noreturn void fail(const char *message)
{
	print_diagnostic("%s", message);
	_Exit(1);
}

int check(long result, const char *what)
{
	if (result >= 0)
		return (int)result;
	print_diagnostic("%s: %s", what, strerror(errno));
	_Exit(1);
}

static void enter_namespaces(void)
{
	char user_map[32], group_map[32];
	snprintf(user_map, sizeof user_map, "%d %u 1", SANDBOX_ID, geteuid());
	snprintf(group_map, sizeof group_map, "%d %u 1", SANDBOX_ID, getegid());
	check(unshare(CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET), "unshare");
	check(write_setting("/proc/self/uid_map", user_map) ? 0 : -1, "uid_map");
	check(write_setting("/proc/self/setgroups", "deny") ? 0 : -1, "setgroups");
	check(write_setting("/proc/self/gid_map", group_map) ? 0 : -1, "gid_map");
}

/* Replaces all mounts with an empty tmpfs, and a read-only /proc that shows only the sandbox's processes. */
static void replace_root(void)
{
	check(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), "make / private");
	check(mount("sandbox", "/tmp", "tmpfs", MS_NOSUID | MS_NODEV, "size=64k"), "mount tmpfs");
	check(chdir("/tmp"), "chdir");
	check(mkdir("proc", 0755), "mkdir");
	check(mount("proc", "proc", "proc", MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL),
	      "mount proc");
	check(syscall(SYS_pivot_root, ".", "."), "pivot_root");
	check(umount2(".", MNT_DETACH), "unmount the old root");
	check(chdir("/"), "chdir");
}

bool fork_sandbox(int socket)
{
	if (check(fork(), "fork") != 0)
		return false;
	for (int descriptor = 0; descriptor <= STDERR_FILENO; descriptor += 1)
		dup2(socket, descriptor);
	int retained[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
	close_descriptors_except(retained, sizeof retained / sizeof retained[0]);
	enter_namespaces();
	/* Only a child enters the PID namespace. When it exits, the kernel kills all other processes there. */
	if (check(fork(), "fork") != 0)
		_Exit(0);
	replace_root();
	return true;
}

void confine_to(const char *root)
{
	struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {0};
	check(chroot(root), "chroot");
	check(chdir("/"), "chdir");
	check(syscall(SYS_capset, &header, none), "capset");
}
