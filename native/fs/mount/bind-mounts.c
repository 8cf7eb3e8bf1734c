/* Bind mounts in the view. Commands may be running in it, so a mount that is in use is never taken away. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "memory.h"
#include "mount.h"

/* A mount is assembled here, and then moved into place in one step. */
static const char staging[] = "/.dsh/staging";

/* Paths at which the view shows the node's own files. */
struct node_path {
	struct node_path *next;
	char path[];
};
static struct node_path *node_paths;

static bool is_same_inode(int descriptor, const char *path)
{
	struct statx one, other;
	return statx(descriptor, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO, &one) == 0 &&
	       statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_INO, &other) == 0 &&
	       one.stx_ino == other.stx_ino && one.stx_dev_major == other.stx_dev_major &&
	       one.stx_dev_minor == other.stx_dev_minor;
}

static bool bind_tree(const char *source, const char *target)
{
	return mount(source, target, NULL, MS_BIND | MS_REC, NULL) == 0;
}

/* Returns the first entry from `each` on whose path is strictly below the directory, or NULL. */
static const struct node_path *find_below(const struct node_path *each, const char *directory)
{
	size_t length = strlen(directory);
	while (each != NULL && (strncmp(each->path, directory, length) != 0 || each->path[length] != '/'))
		each = each->next;
	return each;
}

/* Covering /etc must not hide the node's /etc/hosts, not even for a moment. */
static bool bind_around_node_paths(const char *source, const char *target)
{
	char inner[sizeof staging + PATH_MAX];
	const struct node_path *each = find_below(node_paths, target);
	if (each == NULL)
		return bind_tree(source, target);
	if ((mkdir(staging, 0755) < 0 && errno != EEXIST) || !bind_tree(source, staging))
		return false;
	for (; each != NULL; each = find_below(each->next, target)) {
		snprintf(inner, sizeof inner, "%s%s", staging, each->path + strlen(target));
		bind_tree(each->path, inner);
	}
	return mount(staging, target, NULL, MS_MOVE, NULL) == 0;
}

static void note_owner(const char *path, bool is_of_node)
{
	struct node_path **place = &node_paths, *found;
	while ((found = *place) != NULL && strcmp(found->path, path) != 0)
		place = &found->next;
	if (found == NULL && is_of_node) {
		*place = allocate(1, sizeof **place + strlen(path) + 1);
		strcpy((*place)->path, path);
	} else if (found != NULL && !is_of_node) {
		*place = found->next;
		free(found);
	}
}

int bind_part(const char *part, const char *path, const char *target)
{
	char root[32], source[64];
	snprintf(root, sizeof root, "/.dsh/%s", part);
	int found = open_below(root, path);
	if (found < 0)
		return errno;
	snprintf(source, sizeof source, "/.dsh/node/proc/thread-self/fd/%d", found);
	bool is_bound = is_same_inode(found, target);
	if (!is_bound) {
		/* This fails if the old mount is in use. Then it is only covered, and its users keep it. */
		umount2(target, UMOUNT_NOFOLLOW);
		is_bound = bind_around_node_paths(source, target);
	}
	int error = is_bound ? 0 : errno;
	close(found);
	if (is_bound)
		note_owner(target, strcmp(part, "node") == 0);
	return error;
}
