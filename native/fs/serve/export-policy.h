/*
 * Which of the caller's files a node may see and change. It gets the whole `/` with the caller's rights, but this
 * side decides, whatever the node asks for:
 * - Secrets are not shown, and neither are file systems of the kernel.
 * - System directories such as /usr cannot be changed, except where the caller works.
 * - Where root's commands may read everything here, they do not get what only some may read in system directories, nor
 *   what only another user may read. This is not for where the caller works, for /tmp, and for what they have made.
 */
#ifndef DSH_SHOWN_H
#define DSH_SHOWN_H

#include <limits.h>
#include <stdbool.h>
#include <sys/stat.h>

#include "inode-table.h"

enum { PATH_BYTES = PATH_MAX + NAME_MAX + 2 };

struct paths {
	char **all;
	unsigned count;
};

struct shown {
	/* Where the caller works. */
	struct paths own;
	/* The last names of a path, or the absolute path to which a link of such names leads. */
	struct paths secrets;
	/* Those that stand for `.ssh`. */
	struct paths ssh;
};

/* Call this first. */
void shown_protect(struct shown *shown, const char *home);
/* The path must be absolute and without links. */
void shown_own(struct shown *shown, const char *path);
/* Takes one such call back. */
void shown_leave(struct shown *shown, const char *path);

/* An absolute path without links. */
bool is_secret_path(const struct shown *shown, const char *path);

/* In these functions, directories and files must be open. */
bool is_secret(const struct shown *shown, const struct file *directory, const char *name);
/* Whether it is `.ssh`, whose settings are shown. */
bool is_ssh(const struct shown *shown, const struct file *directory, const char *name);
/* Whether secrets are below that name. It must not be renamed, since its name protects them. */
bool leads_to_secret(const struct shown *shown, const struct file *directory, const char *name);
/* Where the file is now, whatever its name was before. False: it was removed. */
bool path_of(const struct file *file, char *path);
/* The path of that name, with room for PATH_BYTES. False: the directory was removed, or is too deep for a path. */
bool path_at(const struct file *directory, const char *name, char *path);

/* rights.c. They return 0 or the error. `right` is that of others in the mode, such as S_IROTH. */
int check_use(const struct shown *shown, const struct file *file, mode_t right);
int check_change(const struct shown *shown, const struct file *file);
/* The same for a name in a directory. */
int check_name_change(const struct shown *shown, const struct file *directory, const char *name);
/* Whether it is a system directory, or in one, but not below /var/tmp. */
bool is_in_system(const char *path);
/* For a new path of a file. What is protected by its place must stay there. */
int check_move(const struct shown *shown, const char *from, const char *to);
/* Files such as /proc/self/mem would give this process to the node, wherever procfs is mounted. */
int check_file_system(const struct file *directory, const char *name, const struct statx *status);

#endif
