/*
 * Locates and locks the installation that this program belongs to. Within the installation directory,
 * dist/ARCHITECTURE holds the native programs and Node.js, and dist holds the scripts.
 */
#ifndef DSH_INSTALLATION_H
#define DSH_INSTALLATION_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

/*
 * Builds the path of the installed file `name`, starting from this program's real path (not from a symbolic
 * link to it). `levels_up` is the number of path components to remove: 1 for a file in dist/ARCHITECTURE, and 2
 * for a file in dist. Does not check that the file exists.
 */
bool build_installed_path(int levels_up, const char *name, char path[PATH_MAX]);

/*
 * Returns when this version was installed or built, in milliseconds since 1970, or 0 if it has been removed. That is
 * the ctime of dist/digest, because npm and tar preserve or falsify the mtime.
 */
int64_t read_installation_time_ms(void);

/*
 * Marks this installation as in use, so that an upgrade does not remove it. The mark is a shared flock(2) on
 * the file dist/digest. packaging/install checks for that lock, which is visible across users, containers and
 * NFS clients. The lock lasts until exit, exec or close_descriptors_except. Failure is ignored, because the
 * filesystem may not support locks.
 */
void lock_installation(void);

/*
 * Executes this installation's Node.js with the NULL-terminated `arguments`. Every Node.js process of dsh
 * starts through this function, which ensures that the process holds the installation lock, that SIGUSR1
 * cannot open the Node.js debugger, and that settings such as NODE_OPTIONS have no effect.
 * Returns only on failure, after printing the reason.
 */
void exec_nodejs(char *const arguments[]);

/* Executes the script dist/NAME with exec_nodejs, and exits with EXIT_NOT_STARTED on failure. */
_Noreturn void exec_script(const char *name, char *const arguments[]);

#endif
