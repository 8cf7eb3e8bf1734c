/* Explains why this node cannot mount the remote filesystem, and names the command that fixes it. */
#include "mount-advice.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "descriptors.h"
#include "diagnostic.h"

#define AS_ROOT "run as root on that node: "
#define SET_SYSCTL(setting) \
	AS_ROOT "sh -c 'echo " setting " >>/etc/sysctl.d/99-zz-dsh.conf && sysctl -w " setting "'"

/*
 * The profile matches every location and version of dsh. The command is self-contained, because root should not
 * have to run a file that a user can change.
 */
static const char apparmor_fix[] = AS_ROOT
	"sh -c 'echo \"abi <abi/4.0>, profile dsh-users /**/dist/*/dsh-files flags=(unconfined) { userns, }\" "
	">/etc/apparmor.d/dsh-users && apparmor_parser -r /etc/apparmor.d/dsh-users'";
static const char container_fix[] = "start the container with Docker's --device /dev/fuse "
				    "--security-opt seccomp=unconfined --security-opt apparmor=unconfined "
				    "(and --cap-add SYS_ADMIN if you run dsh as root)";
static const char missing_device_fix[] =
	AS_ROOT "sh -c 'modprobe fuse; test -e /dev/fuse || mknod -m 666 /dev/fuse c 10 229'";
static const char general_fix[] = "see NODE REQUIREMENTS in man dsh";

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

struct mount_obstacle predict_mount_obstacle(struct caller_ids caller)
{
	bool is_root = geteuid() == 0;
	if (access("/dev/fuse", R_OK | W_OK) < 0 && errno == EACCES)
		return (struct mount_obstacle){"you may not open /dev/fuse", AS_ROOT "chmod 666 /dev/fuse"};
	if (is_in_container())
		return (struct mount_obstacle){"the node is a container or has a seccomp filter",
		                               container_fix};
	if (access("/dev/fuse", F_OK) < 0)
		return (struct mount_obstacle){"the FUSE device is missing", missing_device_fix};
	if (file_starts_with("/proc/sys/user/max_mnt_namespaces", "0"))
		return (struct mount_obstacle){"mount namespaces are disabled",
		                               SET_SYSCTL("user.max_mnt_namespaces=10000")};
	if (!(is_root && caller.user == 0) && file_starts_with("/proc/sys/user/max_user_namespaces", "0"))
		return (struct mount_obstacle){"user namespaces are disabled",
		                               SET_SYSCTL("user.max_user_namespaces=10000")};
	if (!is_root && file_starts_with("/proc/sys/kernel/unprivileged_userns_clone", "0"))
		return (struct mount_obstacle){"only root may create user namespaces",
		                               SET_SYSCTL("kernel.unprivileged_userns_clone=1")};
	/* AppArmor lets unshare(2) succeed but withholds the capabilities, so any step may be the one that fails. */
	if (!is_root && file_starts_with("/proc/sys/kernel/apparmor_restrict_unprivileged_userns", "1") &&
	    !file_starts_with("/proc/self/attr/current", "dsh-"))
		return (struct mount_obstacle){"AppArmor restricts user namespaces", apparmor_fix};
	return (struct mount_obstacle){"cause unknown", general_fix};
}

void report_mount_failure(const char *step, struct mount_obstacle obstacle)
{
	/* See src/core/wire/forwarding-error.ts. The command comes last, so that it is easy to copy. */
	print_diagnostic("cannot mount the remote filesystem: %s: %s (%s)" FIX_SEPARATOR
	                 "use dsh --no-mount, or %s",
	                 step, strerror(errno), obstacle.cause, obstacle.fix);
}
