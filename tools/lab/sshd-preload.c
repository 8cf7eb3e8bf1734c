/*
 * Preloaded into a lab's sshd when root runs it. As root, sshd insists on an account named sshd and on
 * the directory /run/sshd, which only an installed and started server has. Creating them would change
 * the machine, and containers often forbid a mount namespace in which to fake them. So this library
 * substitutes the account nobody and PRIVSEP_DIRECTORY, an empty directory of the lab. Commands do not
 * inherit it, because sshd gives each session a new environment.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pwd.h>
#include <shadow.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static const char *redirect(const char *path)
{
	return strcmp(path, "/run/sshd") == 0 && access(path, F_OK) != 0 ? PRIVSEP_DIRECTORY : path;
}

int stat(const char *path, struct stat *status)
{
	return fstatat(AT_FDCWD, redirect(path), status, 0);
}

int stat64(const char *path, struct stat64 *status)
{
	return fstatat64(AT_FDCWD, redirect(path), status, 0);
}

int chroot(const char *path)
{
	return (int)syscall(SYS_chroot, redirect(path));
}

struct passwd *getpwnam(const char *name)
{
	struct passwd *(*next)(const char *) = dlsym(RTLD_NEXT, "getpwnam");
	struct passwd *found = next(name);
	return found == NULL && strcmp(name, "sshd") == 0 ? next("nobody") : found;
}

/* Without PAM, sshd refuses even a key if the password is locked, as root's often is. */
struct spwd *getspnam(const char *name)
{
	struct spwd *(*next)(const char *) = dlsym(RTLD_NEXT, "getspnam");
	return strcmp(name, "root") == 0 ? NULL : next(name);
}
