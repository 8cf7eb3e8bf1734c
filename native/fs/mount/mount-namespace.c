/*
 * What commands of a caller see on a node that shares no files with the caller's machine: the caller's `/`. On it are
 * the directories that belong to the place where a command runs, which are this node's.
 *
 * The view is a mount namespace of its own, which ends with the last process in it. It also has, at /.dsh:
 *
 *     caller   all that the caller's machine shows
 *     system   the same, but read-only, for directories in which programs and libraries are
 *     node     the root directory of this node
 *     gpu      links to its GPU drivers, if it has any (gpu-drivers.c)
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "diagnostic.h"
#include "descriptors.h"
#include "mount.h"
#include "private-directory.h"
#include "system-directories.h"

/* What the kernel and the programs that run here show. */
static const char *const places[] = {"/proc", "/sys", "/dev", "/run"};

/* Where the view is built. The node's own files there are hidden meanwhile. */
static const char building_site[] = "/tmp";

/* The user's number outside of the view. */
static uid_t user_of_node;
/* False if another user has taken its name. That must not lock this user out, so the view goes without it. */
static bool has_own_directory;

static const unsigned long caller_flags = MS_NOSUID | MS_NODEV | MS_NOATIME;
static const unsigned long system_flags = MS_NOSUID | MS_NODEV | MS_NOATIME | MS_RDONLY;

static int open_device(void)
{
	return open("/dev/fuse", O_RDWR | O_CLOEXEC | O_NONBLOCK);
}

/* Also attaches `clone` to the same connection. */
static bool mount_part(const char *name, int kernel, int clone, unsigned long flags)
{
	char options[160];
	snprintf(options, sizeof options,
	         "fd=%d,rootmode=40000,user_id=%u,group_id=%u,default_permissions,allow_other,max_read=%d",
	         kernel, geteuid(), getegid(), DATA_BYTES_MAX);
	return mkdir(name, 0755) == 0 && mount("dsh", name, "fuse.dsh", flags, options) == 0 &&
	       ioctl(clone, FUSE_DEV_IOC_CLONE, &(uint32_t){(uint32_t)kernel}) == 0;
}

/* Makes a new root with the three parts. What is mounted on this node later appears in its part, too. */
static bool prepare(const struct node *node)
{
	return mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
	       mount("dsh", building_site, "tmpfs", MS_NOSUID | MS_NODEV, "mode=755") == 0 &&
	       chdir(building_site) == 0 &&
	       mount_part("caller", node->devices.caller, node->clones.caller, caller_flags) &&
	       mount_part("system", node->devices.system, node->clones.system, system_flags) &&
	       mkdir("node", 0755) == 0 && syscall(SYS_pivot_root, ".", "node") == 0 && chdir("/") == 0;
}

int view_open(struct node *node, uid_t user, gid_t group)
{
	static const char refusal[] = "cannot show your files there";
	struct own_directory own;
	user_of_node = getuid();
	/* For show_own_directory. Inside the user namespace, owners are no longer reliable. */
	int checked = open_own_directory(&own, OWN_TEMPORARY, NULL, OWN_CREATE);
	has_own_directory = checked >= 0;
	close_descriptor(&checked);
	if (!enter_namespaces(node, user, group)) {
		complain("%s: users may not make namespaces (%s); see NODE REQUIREMENTS in man dsh", refusal,
		         strerror(errno));
		return -1;
	}
	/* Only now: the kernel wants the same namespace of users for this and the mount. */
	node->devices = (struct devices){open_device(), open_device()};
	node->clones = (struct devices){open_device(), open_device()};
	if (node->clones.system < 0)
		complain("%s: /dev/fuse: %s; load the module fuse, and give the device mode 0666", refusal,
		         strerror(errno));
	else if (prepare(node))
		return 0;
	else
		complain("%s: mount: %s", refusal, strerror(errno));
	return -1;
}

static int show(const char *part, const char *path)
{
	return bind_part(part, path, path);
}

/* Commands may call dsh as well. Its sockets are in a directory with the user's number, which may be another one here. */
static int show_own_directory(void)
{
	char path[OWN_NAME_BYTES], target[OWN_NAME_BYTES];
	return bind_part("node", name_temporary_directory(user_of_node, path),
	                 name_temporary_directory(getuid(), target));
}

/* Returns 0 or the error. */
static int show_system(const char *part)
{
	char path[64], source[128];
	struct stat status;
	int error = 0;
	for (const char *const *name = system_directories; *name != NULL && error == 0; name += 1) {
		snprintf(path, sizeof path, "/%s", *name);
		snprintf(source, sizeof source, "/.dsh/%s%s", part, path);
		/* Many of them are links to others. */
		if (lstat(source, &status) == 0 && S_ISDIR(status.st_mode))
			error = show(part, path);
	}
	if (error != 0)
		return error;
	/* Programs write there, in the middle of the system. */
	error = show("caller", "/var/tmp");
	return error == ENOENT ? 0 : error;
}

int view_enter(void)
{
	/* The old root, which has all parts, moves to /.dsh of the new one. */
	bool is_entered = mount("/", "/caller/.dsh", NULL, MS_BIND | MS_REC, NULL) == 0 &&
	                  chdir("/caller") == 0 && syscall(SYS_pivot_root, ".", ".") == 0 &&
	                  umount2(".", MNT_DETACH) == 0 && chdir("/") == 0;
	int error = is_entered ? 0 : errno;
	for (size_t i = 0; i < sizeof places / sizeof places[0] && error == 0; i += 1)
		error = show("node", places[i]);
	if (error == 0 && has_own_directory)
		error = show_own_directory();
	show_drivers();
	/* The cache of names there would answer with this node's users. */
	if (mount("dsh", "/run/nscd", "tmpfs", MS_RDONLY | MS_NOSUID | MS_NODEV, "size=4k") < 0) {
		/* Most nodes have none. */
	}
	return error != 0 ? error : show_system("system");
}

/* A remount makes the kernel drop all unused names of a file system, and send FORGET for their inodes. */
static int prune(void)
{
	bool is_done = mount(NULL, "/.dsh/caller", NULL, MS_REMOUNT | caller_flags, NULL) == 0 &&
	               mount(NULL, "/.dsh/system", NULL, MS_REMOUNT | system_flags, NULL) == 0;
	return is_done ? 0 : errno;
}

int view_show(const char *order)
{
	char part[16] = "";
	if (strcmp(order, "prune") == 0)
		return prune();
	if (strcmp(order, "node-system") == 0)
		return show_system("node");
	const char *path = strchr(order, '/');
	size_t length = path == NULL ? 0 : strcspn(order, "- ");
	if (length == 0 || length >= sizeof part)
		return EINVAL;
	memcpy(part, order, length);
	int error = show(part, path);
	/* A node may lack what --node-dir or its administrator names. */
	return error == ENOENT && strcmp(part, "node") == 0 ? 0 : error;
}
