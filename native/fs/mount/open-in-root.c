/* Opens a path relative to an alternative root directory, with openat2(2) and RESOLVE_IN_ROOT. */
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "mount.h"

/*
 * Kernels before 5.6 lack openat2. On such a kernel, this function falls back to openat, which lets absolute
 * symlinks escape the root.
 */
int open_in_root(const char *root, const char *path)
{
	struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT};
	int directory = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);
	int found;
	/* EAGAIN means that a mount or a rename happened meanwhile, which the lookup itself can cause. */
	while ((found = (int)syscall(SYS_openat2, directory, path, &how, sizeof how)) < 0 && errno == EAGAIN)
		continue;
	if (found < 0 && errno == ENOSYS)
		found = openat(directory, path + 1, O_PATH | O_CLOEXEC);
	int error = errno;
	close(directory);
	errno = error;
	return found;
}
