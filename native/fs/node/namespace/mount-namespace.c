/*
 * Builds the mount namespace in which remote commands run: the caller's `/`, with node-local paths mounted over
 * it. The namespace lasts until its last process exits.
 *
 * It is assembled in the "hidden root", a tmpfs that the final root directory covers. Commands cannot see the
 * hidden root, but it remains the working directory of this process. Files come from three trees:
 *
 *     caller       everything that the local node exports
 *     system       the same files read-only, for directories with programs and libraries
 *     /.dsh/node   the remote node's root directory
 *
 * The first two are in the hidden root, as are the other FUSE connections. They mirror the caller's mounts
 * (staging.c). Commands use slave bind mounts of them, which receive those mounts but pass none back.
 */
#include "mount-namespace.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "bind-mounts.h"
#include "command-registry.h"
#include "constants.generated.h"
#include "descriptors.h"
#include "memory.h"
#include "private-directory.h"
#include "staging.h"
#include "wire/wire.h"

/* Paths that describe the running kernel and its processes, and so always come from the remote node. */
static const char *const node_local_paths[] = {"/proc", "/sys", "/dev", "/run"};

/*
 * Where the hidden root is mounted. This mount hides the node's own /tmp until pivot_root(2) moves
 * the mount to `/`.
 */
static const char temporary_root[] = "/tmp";

/* The user's ID outside the user namespace. */
static uid_t outer_uid;
/*
 * Whether the private directory, /tmp/dsh-UID, is available. It holds this user's dsh sockets. The flag is false if
 * another user has already created a directory at that path. The namespace is then built without the private
 * directory, so that one user cannot lock out another.
 */
static bool has_private_directory;

/* A node-local path whose files are in another directory of the node. It is never freed. */
struct source {
	const struct source *next;
	const char *directory, *path;
};
static const struct source *sources;

/* Pivots to the hidden root. Later mounts on the node propagate into its `node` directory. */
static bool enter_hidden_root(void)
{
	return mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
	       mount("dsh", temporary_root, "tmpfs", MS_NOSUID | MS_NODEV, "mode=755") == 0 &&
	       chdir(temporary_root) == 0 && mkdir("node", 0755) == 0 &&
	       syscall(SYS_pivot_root, ".", "node") == 0 && chdir("/") == 0;
}

const char *namespace_create(struct caller_ids caller, uint32_t *mapped_id_count)
{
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
	int device = open("/dev/fuse", O_RDWR | O_CLOEXEC);
	if (device < 0)
		return "/dev/fuse";
	close(device);
	if (!enter_namespaces(caller, mapped_id_count))
		return "new namespace";
	return enter_hidden_root() ? NULL : "mount";
}

bool namespace_probe(struct caller_ids caller)
{
	char options[128];
	if (!enter_namespaces(caller, &(uint32_t){0}))
		return false;
	int device = open("/dev/fuse", O_RDWR | O_CLOEXEC);
	snprintf(options, sizeof options, "fd=%d,rootmode=40000,user_id=%u,group_id=%u,allow_other", device,
	         geteuid(), getegid());
	return device >= 0 && enter_hidden_root() && mkdir("probe", 0755) == 0 &&
	       mount("dsh", "probe", "fuse.dsh", MS_NOSUID | MS_NODEV, options) == 0;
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

/* Binds a NULL-terminated list of top-level directories from `tree`. Returns 0 or an errno value. */
static int bind_directories(const char *tree, const char *const *names)
{
	char path[64], source[128];
	struct stat status;
	int error = 0;
	for (const char *const *name = names; *name != NULL && error == 0; name += 1) {
		snprintf(path, sizeof path, "/%s", *name);
		snprintf(source, sizeof source, "%s%s", get_tree_path(tree), path);
		/*
		 * Skip symlinks. Many system directories, such as /bin, are symlinks into another system
		 * directory.
		 */
		if (lstat(source, &status) == 0 && S_ISDIR(status.st_mode))
			error = bind_from_tree(tree, path, path);
	}
	return error;
}

static int bind_node_system(void)
{
	int error = bind_directories("node", system_directories);
	if (error != 0)
		return error;
	/* /var/tmp must stay writable although /var is a system directory. */
	error = bind_from_tree("caller", "/var/tmp", "/var/tmp");
	return error == ENOENT ? 0 : error;
}

/* Binds the caller's `/` from one of the two connections of its filesystem to the new directory `tree`. */
static bool create_tree(const char *tree, uint64_t system_bit)
{
	char source[2 * ANCHOR_NAME_BYTES], connection[ANCHOR_NAME_BYTES], root[ANCHOR_NAME_BYTES];
	snprintf(source, sizeof source, "%s/%s", format_anchor_name(system_bit, connection),
	         format_anchor_name(ROOT_NODEID | system_bit, root));
	/* The tree passes its mounts on to the commands' bind mounts, but not back to the connection. */
	return mkdir(tree, 0755) == 0 && mount(source, tree, NULL, MS_BIND, NULL) == 0 &&
	       mount(NULL, tree, NULL, MS_PRIVATE, NULL) == 0 &&
	       mount(NULL, tree, NULL, MS_SHARED, NULL) == 0 && create_anchor(tree);
}

/*
 * Covers the hidden root with the caller's `/`. Processes that join the namespace get the topmost mount as
 * their root directory, and `/..` resolves to that mount too.
 */
static bool cover_hidden_root(void)
{
	return create_tree("caller", 0) && create_tree("system", SYSTEM_MOUNT_BIT) &&
	       mkdir("root", 0755) == 0 && bind_as_slave("caller", "root") &&
	       mount("dsh", "root/.dsh", "tmpfs", MS_NOSUID | MS_NODEV, "mode=755") == 0 &&
	       mknod("root/.dsh/" COMMAND_REGISTRY_NAME, S_IFREG | 0600, 0) == 0 &&
	       mount(COMMAND_REGISTRY_NAME, "root/.dsh/" COMMAND_REGISTRY_NAME, NULL, MS_BIND, NULL) == 0 &&
	       mkdir("root" NODE_ROOT, 0755) == 0 &&
	       mount("node", "root" NODE_ROOT, NULL, MS_MOVE, NULL) == 0 &&
	       mount("root", "/", NULL, MS_MOVE, NULL) == 0 && chroot("/..") == 0;
}

int namespace_pivot_root(void)
{
	int error = cover_hidden_root() ? 0 : errno;
	for (size_t i = 0; i < sizeof node_local_paths / sizeof node_local_paths[0] && error == 0; i += 1)
		error = bind_from_tree("node", node_local_paths[i], node_local_paths[i]);
	if (error == 0 && has_private_directory)
		error = bind_private_directory();
	/* Hide the name service cache daemon, which would resolve names to this node's users. */
	if (mount("dsh", "/run/nscd", "tmpfs", MS_RDONLY | MS_NOSUID | MS_NODEV, "size=4k") < 0) {
		/* Most nodes do not run nscd. */
	}
	return error != 0 ? error : bind_directories("system", program_directories);
}

/* Appends a line to `hosts` in the hidden root, which starts as a copy of the node's. Returns 0 or an errno value. */
static int add_host_alias(const char *line)
{
	char path[64];
	int copy = open("hosts", O_WRONLY | O_CREAT | O_CLOEXEC, 0444);
	if (copy < 0)
		return errno;
	if (lseek(copy, 0, SEEK_END) == 0) {
		int found = open_in_root(NODE_ROOT, "/etc/hosts");
		snprintf(path, sizeof path, "/proc/thread-self/fd/%d", found);
		int original = open(path, O_RDONLY | O_CLOEXEC);
		while (sendfile(copy, original, NULL, INT_MAX) > 0)
			continue;
		close_descriptor(&original);
		close_descriptor(&found);
	}
	int error = dprintf(copy, "\n%s\n", line) < 0 ? errno : 0;
	close(copy);
	return error;
}

/* Handles `driver NAME PATH`. Running commands may use the link, so it is replaced atomically. */
static int link_driver_file(const char *arguments)
{
	static const char temporary[] = DRIVER_LINK_DIRECTORY ".new";
	char link[PATH_MAX], target[PATH_MAX];
	const char *path = strstr(arguments, " /");
	if (path == NULL)
		return EINVAL;
	snprintf(link, sizeof link, DRIVER_LINK_DIRECTORY "/%.*s", (int)(path - arguments), arguments);
	snprintf(target, sizeof target, NODE_ROOT "%s", path + 1);
	mkdir(DRIVER_LINK_DIRECTORY, 0755);
	return symlink(target, temporary) == 0 && rename(temporary, link) == 0 ? 0 : errno;
}

/* Handles `source DIRECTORY/PATH`. */
static int add_source(const char *arguments)
{
	const char *separator = strstr(arguments, "//");
	if (separator == NULL)
		return EINVAL;
	char *directory = copy_string(arguments);
	directory[separator - arguments] = '\0';
	struct source *source = allocate(1, sizeof *source);
	*source =
		(struct source){.next = sources, .directory = directory, .path = copy_string(separator + 1)};
	sources = source;
	return 0;
}

int namespace_run_control_command(const struct connections *connections, const char *command)
{
	char tree[16] = "";
	if (strcmp(command, "prune") == 0)
		return prune_connections(connections);
	if (strcmp(command, "node-system") == 0)
		return bind_node_system();
	if (strncmp(command, "driver ", 7) == 0)
		return link_driver_file(command + 7);
	if (strncmp(command, "source ", 7) == 0)
		return add_source(command + 7);
	if (strncmp(command, "alias ", 6) == 0)
		return add_host_alias(command + 6);
	if (strcmp(command, "node-file /etc/hosts") == 0 && access("hosts", F_OK) == 0)
		return bind_from_tree(".", "/hosts", "/etc/hosts");
	/*
	 * The remaining commands have the form `TREE PATH`, and bind PATH from that tree. `node-file PATH` is
	 * treated as `node PATH`.
	 */
	const char *path = strchr(command, '/');
	size_t length = path == NULL ? 0 : strcspn(command, "- ");
	if (length == 0 || length >= sizeof tree)
		return EINVAL;
	memcpy(tree, command, length);
	for (const struct source *each = sources; each != NULL; each = each->next)
		if (strcmp(tree, "node") == 0 && strcmp(each->path, path) == 0)
			return bind_from_tree(tree, each->directory, path);
	int error = bind_from_tree(tree, path, path);
	/* A directory from --node-dir or /etc/dsh/directories need not exist on the node, and /run/media may be gone. */
	return error == ENOENT && (strcmp(tree, "node") == 0 || strncmp(path, "/run/media", 10) == 0) ? 0
	                                                                                              : error;
}
