/* Finds out why this node cannot mount the remote filesystem. src/core/wire/forwarding-error.ts has the advice. */
#include "mount-advice.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "constants.generated.h"
#include "descriptors.h"
#include "diagnostic.h"

static bool file_starts_with(const char *path, const char *prefix)
{
	char text[32];
	return strncmp(read_small_file(AT_FDCWD, path, text, sizeof text), prefix, strlen(prefix)) == 0;
}

static bool is_in_container(void)
{
	return access("/.dockerenv", F_OK) == 0 || access("/run/.containerenv", F_OK) == 0 ||
	       prctl(PR_GET_SECCOMP) > 0;
}

const char *predict_mount_obstacle(struct caller_ids caller)
{
	bool is_root = geteuid() == 0;
	if (access("/dev/fuse", R_OK | W_OK) < 0 && errno == EACCES)
		return OBSTACLE_DEVICE_DENIED;
	if (is_in_container())
		return OBSTACLE_CONTAINER;
	if (access("/dev/fuse", F_OK) < 0)
		return OBSTACLE_NO_DEVICE;
	if (file_starts_with("/proc/sys/user/max_mnt_namespaces", "0"))
		return OBSTACLE_NO_MOUNT_NAMESPACES;
	if (!(is_root && caller.user == 0) && file_starts_with("/proc/sys/user/max_user_namespaces", "0"))
		return OBSTACLE_NO_USER_NAMESPACES;
	if (!is_root && file_starts_with("/proc/sys/kernel/unprivileged_userns_clone", "0"))
		return OBSTACLE_ROOT_ONLY;
	/* AppArmor lets unshare(2) succeed but withholds the capabilities, so any step may be the one that fails. */
	if (!is_root && file_starts_with("/proc/sys/kernel/apparmor_restrict_unprivileged_userns", "1") &&
	    !file_starts_with("/proc/self/attr/current", "dsh-"))
		return OBSTACLE_APPARMOR;
	return OBSTACLE_UNKNOWN;
}

void report_mount_failure(const char *step, const char *obstacle)
{
	print_diagnostic("cannot mount the remote filesystem: %s: %s" OBSTACLE_SEPARATOR "%s", step,
	                 strerror(errno), obstacle);
}
