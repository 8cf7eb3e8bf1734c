/*
 * Adds bind mounts to the mount namespace of remote commands. Commands may already be running in the namespace,
 * so a mount that is in use is never removed.
 */
#include "bind-mounts.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "constants.generated.h"
#include "memory.h"
#include "staging.h"

/* The directory in which a mount and its submounts are assembled, before they move to their target atomically. */
static const char assembly_directory[] = "assembly";

/*
 * An entry in the list of node-local mounts. These are mount points at which commands see the remote node's own
 * files instead of the forwarded ones.
 */
struct node_local_mount {
	struct node_local_mount *next;
	char path[];
};
static struct node_local_mount *node_local_mounts;

static bool is_same_inode(int descriptor, const char *path)
{
	struct statx one, other;
	return statx(descriptor, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO, &one) == 0 &&
	       statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_INO, &other) == 0 &&
	       one.stx_ino == other.stx_ino && one.stx_dev_major == other.stx_dev_major &&
	       one.stx_dev_minor == other.stx_dev_minor;
}

bool bind_as_slave(const char *source, const char *target)
{
	return mount(source, target, NULL, MS_BIND | MS_REC, NULL) == 0 &&
	       mount(NULL, target, NULL, MS_SLAVE | MS_REC, NULL) == 0;
}

/* Returns the first list entry, starting at `each`, whose path is strictly below `directory`, or NULL. */
static const struct node_local_mount *find_below(const struct node_local_mount *each, const char *directory)
{
	size_t length = strlen(directory);
	while (each != NULL && (strncmp(each->path, directory, length) != 0 || each->path[length] != '/'))
		each = each->next;
	return each;
}

/*
 * Bind-mounts `source` over `target`, and preserves the node-local mounts below `target`. For example, mounting
 * /etc must not hide the remote node's own /etc/hosts even briefly.
 */
static bool bind_keeping_node_local_mounts(const char *source, const char *target)
{
	char submount_target[sizeof assembly_directory + PATH_MAX];
	const struct node_local_mount *each = find_below(node_local_mounts, target);
	if (each == NULL)
		return bind_as_slave(source, target);
	if ((mkdir(assembly_directory, 0755) < 0 && errno != EEXIST) ||
	    !bind_as_slave(source, assembly_directory))
		return false;
	for (; each != NULL; each = find_below(each->next, target)) {
		snprintf(submount_target, sizeof submount_target, "%s%s", assembly_directory,
		         each->path + strlen(target));
		bind_as_slave(each->path, submount_target);
	}
	return mount(assembly_directory, target, NULL, MS_MOVE, NULL) == 0;
}

static void set_node_local(const char *path, bool is_node_local)
{
	struct node_local_mount **link = &node_local_mounts, *found;
	while ((found = *link) != NULL && strcmp(found->path, path) != 0)
		link = &found->next;
	if (found == NULL && is_node_local) {
		*link = allocate(1, sizeof **link + strlen(path) + 1);
		strcpy((*link)->path, path);
	} else if (found != NULL && !is_node_local) {
		*link = found->next;
		free(found);
	}
}

const char *get_tree_path(const char *tree)
{
	return strcmp(tree, "node") == 0 ? NODE_ROOT : tree;
}

/*
 * Opens a path below `root` with openat2. Kernels before 5.6 lack that call, so there it falls back to openat, which
 * lets absolute symlinks escape the root.
 */
int open_in_root(const char *root, const char *path)
{
	struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT};
	int directory = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);
	int found;
	/* EAGAIN means that a mount or a rename happened meanwhile, which the lookup itself can cause. */
	while ((found = (int)syscall(NR_OPENAT2, directory, path, &how, sizeof how)) < 0 && errno == EAGAIN)
		continue;
	if (found < 0 && errno == ENOSYS)
		found = openat(directory, path + 1, O_PATH | O_CLOEXEC);
	int error = errno;
	close(directory);
	errno = error;
	return found;
}

/* Recreates an entry of /run in the assembly directory. */
static bool mirror_run_entry(const struct dirent *entry)
{
	char source[PATH_MAX], target[PATH_MAX], link[PATH_MAX] = "";
	snprintf(source, sizeof source, "/run/%s", entry->d_name);
	snprintf(target, sizeof target, "%s/%s", assembly_directory, entry->d_name);
	if (readlink(source, link, sizeof link - 1) > 0)
		return symlink(link, target) == 0;
	return (entry->d_type == DT_DIR ? mkdir(target, 0) : mknod(target, S_IFREG, 0)) == 0 &&
	       bind_as_slave(source, target);
}

/*
 * Makes sure that the mount point /run/media exists. Only root can create it in the node's /run, so other users
 * get a read-only tmpfs with the current entries of /run.
 */
static bool create_media_mount_point(void)
{
	if (mkdir("/run/media", 0755) == 0 || errno == EEXIST)
		return true;
	DIR *run = opendir("/run");
	if (run == NULL)
		return false;
	mkdir(assembly_directory, 0755);
	bool is_mounted = mount("dsh", assembly_directory, "tmpfs", 0, "mode=555") == 0;
	/* This fails for `.` and `..`, and for an entry that has just been removed. */
	for (const struct dirent *entry; is_mounted && (entry = readdir(run)) != NULL;)
		mirror_run_entry(entry);
	closedir(run);
	return is_mounted && mount(assembly_directory, "/run", NULL, MS_MOVE, NULL) == 0 &&
	       mkdir("/run/media", 0755) == 0;
}

int bind_from_tree(const char *tree, const char *path, const char *target)
{
	char source[64];
	bool is_node_local = strcmp(tree, "node") == 0 || strcmp(tree, ".") == 0;
	if (strcmp(target, "/run/media") == 0 && !create_media_mount_point())
		return errno;
	int found = open_in_root(get_tree_path(tree), path);
	if (found < 0)
		return errno;
	snprintf(source, sizeof source, NODE_ROOT "/proc/thread-self/fd/%d", found);
	bool is_bound = is_same_inode(found, target);
	if (!is_bound) {
		/* This fails for a file, which has no mount points below it. */
		if (!is_node_local)
			create_anchor(source);
		/*
		 * Unmounting fails if the old mount is busy. The new mount then covers the old one, which
		 * remains available to the processes that are using it.
		 */
		umount2(target, UMOUNT_NOFOLLOW);
		is_bound = bind_keeping_node_local_mounts(source, target);
	}
	int error = is_bound ? 0 : errno;
	close(found);
	if (is_bound)
		set_node_local(target, is_node_local);
	return error;
}
