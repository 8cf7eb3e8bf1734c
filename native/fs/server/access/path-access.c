/* Evaluates the rules of the export policy for a file. */
#include "path-access.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "constants.generated.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"
#include "server/inodes/paths.h"

/* The most entries in `created_files`. Beyond that, a file loses its exemption when the remote kernel forgets it. */
enum { REMEMBERED_CREATIONS_MAX = 256 * 1024 };

static struct rule_match match_rules(struct export_policy *policy, const char *path)
{
	pthread_mutex_lock(&policy->lock);
	struct rule_match match = path_rules_match(&policy->rules, path);
	pthread_mutex_unlock(&policy->lock);
	return match;
}

/*
 * Returns true for paths in /tmp and /var/tmp. The policy treats these two as working directories, because
 * programs must be able to read their temporary files, which often are not world-readable.
 */
static bool is_in_tmp(const char *path)
{
	return path_below(path, "/tmp") != NULL || path_below(path, "/var/tmp") != NULL;
}

bool is_system_path(const char *path)
{
	size_t length = strcspn(path + 1, "/");
	const char *const *name = system_directories;
	while (*name != NULL && (strlen(*name) != length || memcmp(*name, path + 1, length) != 0))
		name += 1;
	return *name != NULL && !is_in_tmp(path);
}

static uint64_t creation_key(const struct statx *status)
{
	return status->stx_ino ^ (uint64_t)status->stx_btime.tv_sec << 32;
}

static void *creation_value(const struct statx *status)
{
	return (void *)(uintptr_t)(status->stx_btime.tv_nsec + 1);
}

void remember_creation(struct grants *grants, const struct inode *inode)
{
	const struct statx *status = &inode->status;
	bool is_relevant = is_owner_only(status->stx_mode) || S_ISFIFO(status->stx_mode);
	/* Without the birth time, a later file with the same inode number would inherit the exemption. */
	if (inode->origin.is_remote && is_relevant && status->stx_nlink > 0 &&
	    status->stx_mask & STATX_BTIME && grants->created_files.count < REMEMBERED_CREATIONS_MAX)
		map_put(&grants->created_files, creation_key(status), creation_value(status));
}

bool is_created_remotely(const struct filesystem *fs, const struct statx *status)
{
	const struct inode *inode = inode_find_by_status(fs->inodes, status);
	return (inode != NULL && inode->origin.is_remote) ||
	       map_get(&fs->grants->created_files, creation_key(status)) == creation_value(status);
}

/*
 * Returns true if the file is owner-only, or lies in an owner-only directory that has at least `depth` path
 * components. Files and directories that the remote node has created do not count.
 */
static bool is_private_file(const struct filesystem *fs, const char *path, const struct statx *status,
                            unsigned depth)
{
	char ancestor[PATH_BYTES];
	struct statx ancestor_status;
	if (is_created_remotely(fs, status))
		return false;
	if (is_owner_only(status->stx_mode))
		return true;
	strcpy(ancestor, path);
	for (char *slash = ancestor; *slash != '\0' && (slash = strchr(slash + 1, '/')) != NULL;) {
		if (depth > 1 && depth-- > 0)
			continue;
		*slash = '\0';
		if (stat_file(AT_FDCWD, ancestor, &ancestor_status) != 0 ||
		    (is_owner_only(ancestor_status.stx_mode) && !is_created_remotely(fs, &ancestor_status)))
			return true;
		*slash = '/';
	}
	return false;
}

/* Adds the rules for a file's other names, which the agent gives in the form /proc/inode/DEVICE/NUMBER. */
static void add_hard_link_rules(struct export_policy *policy, const struct statx *status,
                                struct access *access)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/inode/%llu/%llu", (unsigned long long)device_of(status),
	         (unsigned long long)status->stx_ino);
	struct rule_match match = match_rules(policy, path);
	access->is_unreadable = access->is_unreadable || match.depths[RULE_SECRET] > 0;
	access->is_unchangeable =
		access->is_unchangeable || match.depths[RULE_SECRET] > 0 || match.depths[RULE_READ_ONLY] > 0;
}

struct access find_access(struct filesystem *fs, const char *path, const struct statx *status)
{
	/* The kernel reports no path for a file that is nested too deeply. It gets the strictest rules. */
	if (path[0] != '/') {
		bool is_private = status != NULL && is_owner_only(status->stx_mode);
		return (struct access){
			.is_private = is_private, .is_unreadable = is_private, .area = AREA_SYSTEM};
	}
	struct access access = {.match = match_rules(fs->server->policy, path)};
	const unsigned *depths = access.match.depths;
	bool is_working = depths[RULE_WORKING] > 0 || is_in_tmp(path);
	access.area = is_working ? AREA_WORKING : is_system_path(path) ? AREA_SYSTEM : AREA_OTHER;
	access.is_allowed = depths[RULE_ALLOW] > 0;
	access.is_guarded = depths[RULE_PRIVATE] > depths[RULE_USABLE];
	access.is_private = access.is_guarded && status != NULL &&
	                    is_private_file(fs, path, status, depths[RULE_PRIVATE]);
	access.is_unreadable = (access.is_private && depths[RULE_PRIVATE] > depths[RULE_READABLE]) ||
	                       depths[RULE_SECRET] > depths[RULE_READABLE];
	access.is_unchangeable = depths[RULE_SECRET] > 0 || depths[RULE_READ_ONLY] > 0;
	if (status == NULL)
		return access;
	if (S_ISREG(status->stx_mode) && status->stx_nlink > 1)
		add_hard_link_rules(fs->server->policy, status, &access);
	bool needs_working_directory = depths[RULE_WORKING] > 0 && !(status->stx_mode & S_IROTH) &&
	                               (status->stx_uid != 0 || is_system_path(path)) && getuid() == 0;
	access.grant_tags = access.match.tags[RULE_USABLE] | access.match.tags[RULE_READABLE] |
	                    (needs_working_directory ? access.match.tags[RULE_WORKING] : 0);
	return access;
}
