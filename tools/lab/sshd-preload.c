/*
 * An LD_PRELOAD library that lets root run the sshd of a lab (a test cluster on this system). As root, sshd
 * requires an account named sshd and the directory /run/sshd, which exist only once OpenSSH's server has been
 * installed and started. Creating them would modify the underlying system. A mount namespace could fake them, but
 * containers often forbid creating one.
 *
 * This library therefore replaces the account `sshd` with `nobody`, and /run/sshd with PRIVSEP_DIRECTORY, an
 * empty directory in the lab. Commands do not inherit the library, because sshd gives each session a new
 * environment.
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

/*
 * Hides root's shadow entry. Without PAM, sshd rejects even a public key login if the account's password is
 * locked, and root's password often is.
 */
struct spwd *getspnam(const char *name)
{
	struct spwd *(*next)(const char *) = dlsym(RTLD_NEXT, "getspnam");
	return strcmp(name, "root") == 0 ? NULL : next(name);
}
