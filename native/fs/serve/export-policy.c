/* Implements the export policy: the list of secrets, and the access checks for reads, writes and renames. */
#include "export-policy.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fuse.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "memory.h"
#include "private-directory.h"
#include "system-directories.h"

/*
 * The secrets: paths below a home directory where programs store keys, passwords and tokens. They are matched
 * as suffixes, because other paths, such as another mount, may lead to the same home directory.
 */
static const char *const secrets[] = {
	".ssh",
	".gnupg",
	".aws",
	".azure",
	".config/gcloud",
	".config/gh",
	".config/op",
	".config/rclone",
	".config/sops",
	".docker/config.json",
	".docker/contexts",
	".docker/trust",
	".git-credentials",
	".kube",
	".my.cnf",
	".netrc",
	".password-store",
	".pgpass",
	".pypirc",
	".vault-token",
	".cargo/credentials.toml",
	".local/share/keyrings",
	".mozilla",
	".config/google-chrome",
	".config/chromium",
};

/* Returns true if `path` is strictly below `directory`, ignoring case. */
static bool is_below(const char *path, const char *directory)
{
	size_t length = strlen(directory);
	return strncasecmp(path, directory, length) == 0 && path[length] == '/';
}

static bool contains(const struct path_list *paths, const char *path)
{
	for (unsigned i = 0; i < paths->count; i += 1)
		if (strcmp(paths->items[i], path) == 0)
			return true;
	return false;
}

static void append(struct path_list *paths, const char *path)
{
	paths->items = reallocate(paths->items, paths->count + 1, sizeof *paths->items);
	paths->items[paths->count++] = copy_string(path);
}

static void add_unique(struct path_list *paths, const char *path)
{
	if (!contains(paths, path))
		append(paths, path);
}

/*
 * Returns true if `path` ends with the first `length` bytes of `secret`, starting at a path component. If
 * `secret` is absolute, the whole of `path` must match.
 */
static bool matches_secret(const char *path, const char *secret, size_t length)
{
	size_t path_length = strlen(path);
	size_t prefix_length = path_length - length;
	/* Some filesystems are case-insensitive. */
	if (path_length < length || strncasecmp(path + prefix_length, secret, length) != 0)
		return false;
	return secret[0] == '/' ? prefix_length == 0 : prefix_length > 0 && path[prefix_length - 1] == '/';
}

static bool is_kerberos_ticket(const char *name)
{
	return strncmp(name, "krb5cc", 6) == 0;
}

static bool matches_any(const struct path_list *paths, const char *path)
{
	for (unsigned i = 0; i < paths->count; i += 1)
		if (matches_secret(path, paths->items[i], strlen(paths->items[i])))
			return true;
	return false;
}

bool is_secret_path(const struct export_policy *policy, const char *path)
{
	/*
	 * dsh's private directory, /tmp/dsh-UID, holds the agent's sockets and the key of a single-user
	 * cluster.
	 */
	return matches_any(&policy->secrets, path) || is_private_temporary_path(path);
}

/*
 * Returns true for the files in `.ssh` that a remote command needs in order to run ssh. Private keys are not
 * among them, because ssh can use ssh-agent instead.
 */
static bool is_public_ssh_file(const char *name)
{
	size_t length = strlen(name);
	return name[0] == '.' || strncmp(name, "config", 6) == 0 || strncmp(name, "known_hosts", 11) == 0 ||
	       (length > 4 && strcmp(name + length - 4, ".pub") == 0);
}

/*
 * Besides the secrets themselves, this function protects the target of each secret that is a symlink. Many
 * people keep the real files in a dotfiles directory and link to them from their home directory.
 */
void policy_protect_home(struct export_policy *policy, const char *home)
{
	char path[PATH_MAX], resolved[PATH_MAX];
	add_unique(&policy->ssh_directories, ".ssh");
	snprintf(path, sizeof path, "%s/.ssh", home);
	if (realpath(path, resolved) != NULL && !is_below(home, resolved))
		add_unique(&policy->ssh_directories, resolved);
	for (size_t i = 0; i < sizeof secrets / sizeof secrets[0]; i += 1) {
		add_unique(&policy->secrets, secrets[i]);
		snprintf(path, sizeof path, "%s/%s", home, secrets[i]);
		if (realpath(path, resolved) != NULL && !is_below(home, resolved) &&
		    !is_secret_path(policy, resolved))
			add_unique(&policy->secrets, resolved);
	}
}

void policy_add_working_directory(struct export_policy *policy, const char *path)
{
	/* Duplicates are intended: there is one entry for each command in the directory. */
	append(&policy->working_directories, path);
	/* The root user may be working in another user's home directory, whose secrets need protection too. */
	if (is_below(path, "/home"))
		policy_protect_home(policy, path);
}

void policy_remove_working_directory(struct export_policy *policy, const char *path)
{
	struct path_list *working_directories = &policy->working_directories;
	for (unsigned i = 0; i < working_directories->count; i += 1) {
		if (strcmp(working_directories->items[i], path) != 0)
			continue;
		free(working_directories->items[i]);
		working_directories->items[i] = working_directories->items[--working_directories->count];
		return;
	}
}

bool inode_path(const struct inode *inode, char *path)
{
	char link[64];
	struct stat status;
	snprintf(link, sizeof link, "/proc/self/fd/%d", inode->descriptor);
	ssize_t length = readlink(link, path, PATH_MAX - 1);
	path[length > 0 ? length : 0] = '\0';
	return length > 0 && fstat(inode->descriptor, &status) == 0 && status.st_nlink > 0;
}

bool entry_path(const struct inode *directory, const char *name, char *path)
{
	if (!inode_path(directory, path))
		return false;
	size_t length = strcmp(path, "/") == 0 ? 0 : strlen(path);
	path[length] = '/';
	strcpy(path + length + 1, name);
	return true;
}

/*
 * Returns false if `name` is certainly not the last component of a secret. This check is cheap, because it
 * needs no system call.
 */
static bool may_be_secret(const struct export_policy *policy, const char *name)
{
	for (unsigned i = 0; i < policy->secrets.count; i += 1) {
		const char *slash = strrchr(policy->secrets.items[i], '/');
		if (strcasecmp(slash == NULL ? policy->secrets.items[i] : slash + 1, name) == 0)
			return true;
	}
	return strncmp(name, "dsh-", 4) == 0;
}

bool is_secret(const struct export_policy *policy, const struct inode *directory, const char *name)
{
	char path[PATH_BYTES];
	if (is_kerberos_ticket(name) || (directory->is_ssh_directory && !is_public_ssh_file(name)))
		return true;
	return may_be_secret(policy, name) &&
	       (!entry_path(directory, name, path) ||
	        (is_secret_path(policy, path) && !matches_any(&policy->ssh_directories, path)));
}

bool is_ssh_directory(const struct export_policy *policy, const struct inode *directory, const char *name)
{
	char path[PATH_BYTES];
	return may_be_secret(policy, name) && entry_path(directory, name, path) &&
	       matches_any(&policy->ssh_directories, path);
}

bool has_secret_below(const struct export_policy *policy, const struct inode *directory, const char *name)
{
	char path[PATH_BYTES];
	if (!entry_path(directory, name, path))
		return true;
	size_t length = strlen(path);
	for (unsigned i = 0; i < policy->secrets.count; i += 1) {
		const char *secret = policy->secrets.items[i];
		for (const char *rest = secret; (rest = strchr(rest + 1, '/')) != NULL;) {
			if (!matches_secret(path, secret, (size_t)(rest - secret)))
				continue;
			snprintf(path + length, sizeof path - length, "%s", rest);
			if (access(path, F_OK) == 0)
				return true;
			path[length] = '\0';
		}
	}
	return false;
}

/* The areas: the classes of paths that the policy distinguishes. */
enum area {
	/* Any path that is in neither of the other areas, such as /srv. */
	AREA_OTHER,
	/* The system directories, such as /usr. */
	AREA_SYSTEM,
	/* The home directory, working directories and temporary directories. */
	AREA_WORKING,
};

static bool is_at_or_below(const char *path, const char *directory)
{
	size_t length = strlen(directory);
	return strncmp(path, directory, length) == 0 && (path[length] == '/' || path[length] == '\0');
}

/*
 * Returns true for paths in /tmp and /var/tmp. The policy treats these two as working directories, because
 * programs must be able to read their temporary files, which often are not world-readable.
 */
static bool is_in_tmp(const char *path)
{
	return is_at_or_below(path, "/tmp") || is_at_or_below(path, "/var/tmp");
}

bool is_system_path(const char *path)
{
	size_t length = strcspn(path + 1, "/");
	const char *const *name = system_directories;
	while (*name != NULL && (strlen(*name) != length || memcmp(*name, path + 1, length) != 0))
		name += 1;
	return *name != NULL && !is_in_tmp(path);
}

static enum area area_of_path(const struct export_policy *policy, const char *path)
{
	/*
	 * The kernel reports no path for a directory that is nested too deeply. Such a directory gets the
	 * strictest rules.
	 */
	if (path[0] != '/')
		return AREA_SYSTEM;
	for (unsigned i = 0; i < policy->working_directories.count; i += 1)
		if (is_at_or_below(path, policy->working_directories.items[i]))
			return AREA_WORKING;
	if (is_in_tmp(path))
		return AREA_WORKING;
	return is_system_path(path) ? AREA_SYSTEM : AREA_OTHER;
}

static enum area area_of_inode(const struct export_policy *policy, const struct inode *inode)
{
	char path[PATH_MAX];
	/* For a removed file, this gives its former path. */
	inode_path(inode, path);
	return area_of_path(policy, path);
}

int check_restrictions_if_root(const struct export_policy *policy, const struct inode *inode,
                               mode_t permission)
{
	if (getuid() != 0 || (inode->cached_attributes.stx_mode & permission) != 0 ||
	    inode->is_created_remotely)
		return 0;
	enum area area = area_of_inode(policy, inode);
	bool is_owned_by_root = area == AREA_OTHER && inode->cached_attributes.stx_uid == 0;
	return area == AREA_WORKING || is_owned_by_root ? 0 : EACCES;
}

int check_write(const struct export_policy *policy, const struct inode *inode)
{
	if (inode->is_ssh_directory || inode->is_below_ssh_directory)
		return EACCES;
	return area_of_inode(policy, inode) == AREA_SYSTEM
	               ? EROFS
	               : check_restrictions_if_root(policy, inode, S_IROTH);
}

/*
 * Checks that an existing file may be removed or replaced. Only a caller who is the root user is restricted:
 * the remote node may then remove or replace a file only if the policy also lets it read that file.
 */
static int check_existing_entry(const struct export_policy *policy, const struct inode *directory,
                                const char *name)
{
	struct inode inode = {.descriptor = -1};
	if (getuid() == 0)
		inode.descriptor = openat(directory->descriptor, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	if (inode.descriptor < 0)
		return 0;
	bool has_status =
		statx(inode.descriptor, "", AT_EMPTY_PATH, STATX_BASIC_STATS, &inode.cached_attributes) == 0;
	mode_t permission = S_ISDIR(inode.cached_attributes.stx_mode) ? S_IXOTH : S_IROTH;
	int error = has_status ? check_restrictions_if_root(policy, &inode, permission) : errno;
	close(inode.descriptor);
	return error;
}

int check_entry_change(const struct export_policy *policy, const struct inode *directory, const char *name)
{
	char path[NAME_MAX + 2];
	snprintf(path, sizeof path, "/%s", name);
	bool is_system = directory->nodeid == FUSE_ROOT_ID && is_system_path(path);
	if (is_ssh_directory(policy, directory, name))
		return EACCES;
	int error = is_system ? EROFS : check_write(policy, directory);
	return error != 0 ? error : check_existing_entry(policy, directory, name);
}

int check_move(const struct export_policy *policy, const char *from, const char *to)
{
	enum area area = area_of_path(policy, from);
	bool is_allowed = area == area_of_path(policy, to);
	/*
	 * A working directory may lie below the destination. Reject such a move, because the moved files would
	 * end up at the working directory's path, where looser rules apply.
	 */
	for (unsigned i = 0; i < policy->working_directories.count && area != AREA_WORKING; i += 1)
		is_allowed = is_allowed && !is_at_or_below(policy->working_directories.items[i], to);
	return is_allowed || (getuid() != 0 && area != AREA_SYSTEM) ? 0 : EXDEV;
}

/*
 * Returns true for pseudo-filesystems such as procfs, which are recognized by their size of 0 blocks. The
 * filesystem types listed below may report that size too, but they hold ordinary files.
 */
static bool is_pseudo_filesystem(const struct statfs *status)
{
	switch (status->f_type) {
	case TMPFS_MAGIC:
	case RAMFS_MAGIC:
	case AUTOFS_SUPER_MAGIC:
	case FUSE_SUPER_MAGIC:
		return false;
	default:
		return status->f_blocks == 0;
	}
}

int reject_pseudo_filesystem(const struct inode *directory, const char *name, const struct statx *status)
{
	struct statfs filesystem;
	if (status->stx_dev_major == directory->cached_attributes.stx_dev_major &&
	    status->stx_dev_minor == directory->cached_attributes.stx_dev_minor)
		return 0;
	int descriptor = openat(directory->descriptor, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	int error = descriptor < 0 || fstatfs(descriptor, &filesystem) < 0 ? errno : 0;
	if (descriptor >= 0)
		close(descriptor);
	return error == 0 && is_pseudo_filesystem(&filesystem) ? EACCES : error;
}
