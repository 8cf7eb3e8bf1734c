/*
 * The libraries of GPU drivers must fit the kernel of this node, so commands take them from here while all others are the
 * caller's. /.dsh/gpu has a link to each of them, and to nvidia-smi. The runner adds that directory to PATH and
 * LD_LIBRARY_PATH (native/runner/join-namespace.c).
 */
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "mount.h"

static const char links[] = "/.dsh/gpu";

static const char *const folders[] = {
	"/usr/lib/x86_64-linux-gnu",
	"/usr/lib/aarch64-linux-gnu",
	"/usr/lib64",
	"/usr/lib",
	"/usr/lib/wsl/lib",
	"/usr/local/nvidia/lib64",
	"/run/opengl-driver/lib",
	"/usr/bin",
};

static const char *const patterns[] = {
	"libcuda.so*",    "libcudadebugger.so*", "libnvidia-*.so*",   "libnvcuvid.so*",
	"libnvoptix.so*", "libGLX_nvidia.so*",   "libEGL_nvidia.so*", "nvidia-smi",
};

static bool is_driver(const char *name)
{
	for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i += 1)
		if (fnmatch(patterns[i], name, 0) == 0)
			return true;
	return false;
}

/* To the file itself: links between the two would lead through directories of the caller. */
static void link_driver(const char *folder, const char *name)
{
	char path[512], descriptor[64], target[512], link[512];
	snprintf(path, sizeof path, "%s/%s", folder, name);
	int file = open_below("/.dsh/node", path);
	snprintf(descriptor, sizeof descriptor, "/proc/thread-self/fd/%d", file);
	ssize_t length = file < 0 ? -1 : readlink(descriptor, target, sizeof target - 1);
	if (file >= 0)
		close(file);
	if (length < 0)
		return;
	target[length] = '\0';
	snprintf(link, sizeof link, "%s/%s", links, name);
	mkdir(links, 0755);
	if (symlink(target, link) < 0) {
		/* An earlier folder has it, too. */
	}
}

void show_drivers(void)
{
	char path[512];
	for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i += 1) {
		snprintf(path, sizeof path, "/.dsh/node%s", folders[i]);
		DIR *folder = opendir(path);
		for (const struct dirent *found; folder != NULL && (found = readdir(folder)) != NULL;)
			if (is_driver(found->d_name))
				link_driver(folders[i], found->d_name);
		if (folder != NULL)
			closedir(folder);
	}
}
