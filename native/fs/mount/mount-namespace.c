/*
 * Builds the mount namespace in which remote commands run: the caller's `/`, with node-local paths mounted over
 * it. The namespace lasts until its last process exits. /.dsh holds the trees from which it is assembled:
 *
 *     caller   everything that the local node exports
 *     system   the same files read-only, for directories with programs and libraries
 *     node     the remote node's root directory
 *     gpu      symlinks to the remote node's GPU drivers, if any (gpu-drivers.c)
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

/* Paths that describe the running kernel and its processes, and so always come from the remote node. */
static const char *const node_local_paths[] = {"/proc", "/sys", "/dev", "/run"};

/*
 * Where the temporary root directory is mounted. This mount hides the node's own /tmp until pivot_root(2) moves
 * the mount to `/`.
 */
static const char temporary_root[] = "/tmp";

/* The user's ID outside the user namespace. */
static uid_t outer_uid;
/*
 * The private directory is /tmp/dsh-UID, which holds this user's dsh sockets. This flag is false if another
 * user has already created a directory at that path. The namespace is then built without the private directory,
 * so that one user cannot lock out another.
 */
static bool has_private_directory;

static const unsigned long caller_mount_flags = MS_NOSUID | MS_NODEV | MS_NOATIME;
static const unsigned long system_mount_flags = MS_NOSUID | MS_NODEV | MS_NOATIME | MS_RDONLY;

static int open_fuse_device(void)
{
	return open("/dev/fuse", O_RDWR | O_CLOEXEC | O_NONBLOCK);
}

/*
 * Mounts a FUSE filesystem on the new directory `name`, served through `device`. Attaches the descriptor
 * `clone` to the same FUSE connection.
 */
static bool mount_fuse(const char *name, int device, int clone, unsigned long flags)
{
	char options[160];
	snprintf(options, sizeof options,
	         "fd=%d,rootmode=40000,user_id=%u,group_id=%u,default_permissions,allow_other,max_read=%d",
	         device, geteuid(), getegid(), DATA_BYTES_MAX);
	return mkdir(name, 0755) == 0 && mount("dsh", name, "fuse.dsh", flags, options) == 0 &&
	       ioctl(clone, FUSE_DEV_IOC_CLONE, &(uint32_t){(uint32_t)device}) == 0;
}

/*
 * Pivots to a temporary root directory that contains the trees `caller`, `system` and `node`. Later mounts on
 * the node propagate into the `node` tree.
 */
static bool enter_temporary_root(const struct remote_fs *fs)
{
	return mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
	       mount("dsh", temporary_root, "tmpfs", MS_NOSUID | MS_NODEV, "mode=755") == 0 &&
	       chdir(temporary_root) == 0 &&
	       mount_fuse("caller", fs->devices.caller, fs->clones.caller, caller_mount_flags) &&
	       mount_fuse("system", fs->devices.system, fs->clones.system, system_mount_flags) &&
	       mkdir("node", 0755) == 0 && syscall(SYS_pivot_root, ".", "node") == 0 && chdir("/") == 0;
}

int namespace_create(struct remote_fs *fs, struct caller_ids caller)
{
	static const char error_prefix[] = "cannot mount the remote filesystem";
	struct private_directory private_directory;
	outer_uid = getuid();
	/*
	 * Verify now that this user owns the private directory, which bind_private_directory mounts later.
	 * Inside the user namespace, the owner's ID is unreliable.
	 */
	int private_descriptor =
		open_private_directory(&private_directory, PRIVATE_TEMPORARY, NULL, PRIVATE_CREATE);
	has_private_directory = private_descriptor >= 0;
	close_descriptor(&private_descriptor);
	if (!enter_namespaces(fs, caller)) {
		print_diagnostic(
			"%s: unprivileged user namespaces are not available (%s); see NODE REQUIREMENTS in man dsh",
			error_prefix, strerror(errno));
		return -1;
	}
	/*
	 * Open the devices only now, because the kernel requires the open and the mount to share a user
	 * namespace.
	 */
	fs->devices = (struct fuse_devices){open_fuse_device(), open_fuse_device()};
	fs->clones = (struct fuse_devices){open_fuse_device(), open_fuse_device()};
	if (fs->clones.system < 0)
		print_diagnostic("%s: /dev/fuse: %s; load the fuse module and give the device mode 0666",
		                 error_prefix, strerror(errno));
	else if (enter_temporary_root(fs))
		return 0;
	else
		print_diagnostic("%s: mount: %s", error_prefix, strerror(errno));
	return -1;
}

static int bind_at_same_path(const char *tree, const char *path)
{
	return bind_from_tree(tree, path, path);
}

/*
 * Binds the private directory, which holds dsh's sockets, so that remote commands can run dsh too. The
 * directory's name contains the user ID, which may be different inside the user namespace.
 */
static int bind_private_directory(void)
{
	char path[PRIVATE_TEMPORARY_PATH_BYTES], target[PRIVATE_TEMPORARY_PATH_BYTES];
	return bind_from_tree("node", format_private_temporary_path(outer_uid, path),
	                      format_private_temporary_path(getuid(), target));
}

/* Binds all system directories from `tree`. Returns 0 or an errno value. */
static int bind_system_directories(const char *tree)
{
	char path[64], source[128];
	struct stat status;
	int error = 0;
	for (const char *const *name = system_directories; *name != NULL && error == 0; name += 1) {
		snprintf(path, sizeof path, "/%s", *name);
		snprintf(source, sizeof source, "/.dsh/%s%s", tree, path);
		/*
		 * Skip symlinks. Many system directories, such as /bin, are symlinks into another system
		 * directory.
		 */
		if (lstat(source, &status) == 0 && S_ISDIR(status.st_mode))
			error = bind_at_same_path(tree, path);
	}
	if (error != 0)
		return error;
	/* /var/tmp must stay writable although /var is a system directory. */
	error = bind_at_same_path("caller", "/var/tmp");
	return error == ENOENT ? 0 : error;
}

int namespace_pivot_root(void)
{
	/* The temporary root, which holds all trees, becomes /.dsh of the new root. */
	bool is_pivoted = mount("/", "/caller/.dsh", NULL, MS_BIND | MS_REC, NULL) == 0 &&
	                  chdir("/caller") == 0 && syscall(SYS_pivot_root, ".", ".") == 0 &&
	                  umount2(".", MNT_DETACH) == 0 && chdir("/") == 0;
	int error = is_pivoted ? 0 : errno;
	for (size_t i = 0; i < sizeof node_local_paths / sizeof node_local_paths[0] && error == 0; i += 1)
		error = bind_at_same_path("node", node_local_paths[i]);
	if (error == 0 && has_private_directory)
		error = bind_private_directory();
	link_gpu_drivers();
	/* Hide the name service cache daemon, which would resolve names to this node's users. */
	if (mount("dsh", "/run/nscd", "tmpfs", MS_RDONLY | MS_NOSUID | MS_NODEV, "size=4k") < 0) {
		/* Most nodes do not run nscd. */
	}
	return error != 0 ? error : bind_system_directories("system");
}

/* Evicts unused dentries. A remount makes the kernel drop them and send FORGET for their inodes. */
static int prune_dentries(void)
{
	bool is_done = mount(NULL, "/.dsh/caller", NULL, MS_REMOUNT | caller_mount_flags, NULL) == 0 &&
	               mount(NULL, "/.dsh/system", NULL, MS_REMOUNT | system_mount_flags, NULL) == 0;
	return is_done ? 0 : errno;
}

int namespace_run_control_command(const char *command)
{
	char tree[16] = "";
	if (strcmp(command, "prune") == 0)
		return prune_dentries();
	if (strcmp(command, "node-system") == 0)
		return bind_system_directories("node");
	/*
	 * The remaining commands have the form `TREE PATH`, and bind PATH from that tree. `node-file PATH` is
	 * treated as `node PATH`.
	 */
	const char *path = strchr(command, '/');
	size_t length = path == NULL ? 0 : strcspn(command, "- ");
	if (length == 0 || length >= sizeof tree)
		return EINVAL;
	memcpy(tree, command, length);
	int error = bind_at_same_path(tree, path);
	/* A directory from --node-dir or /etc/dsh/directories need not exist on the node. */
	return error == ENOENT && strcmp(tree, "node") == 0 ? 0 : error;
}
