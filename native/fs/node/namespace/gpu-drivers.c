/*
 * Exposes the remote node's GPU drivers in the mount namespace. Driver libraries must match the node's kernel,
 * so they come from the remote node, while all other libraries come from the local node. /.dsh/gpu holds a
 * symlink to each driver library and to nvidia-smi. The runner appends that directory to PATH and
 * LD_LIBRARY_PATH (native/runner/launch/join-namespace.c).
 */
#include "gpu-drivers.h"

#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bind-mounts.h"
#include "constants.generated.h"

static const char link_directory[] = "/.dsh/gpu";

static const char *const search_directories[] = {
	"/usr/lib/x86_64-linux-gnu",
	"/usr/lib/aarch64-linux-gnu",
	"/usr/lib64",
	"/usr/lib",
	"/usr/lib/wsl/lib",
	"/usr/local/nvidia/lib64",
	"/run/opengl-driver/lib",
	"/usr/bin",
};

static const char *const driver_patterns[] = {
	"libcuda.so*",    "libcudadebugger.so*", "libnvidia-*.so*",   "libnvcuvid.so*",
	"libnvoptix.so*", "libGLX_nvidia.so*",   "libEGL_nvidia.so*", "nvidia-smi",
};

static bool is_driver(const char *name)
{
	for (size_t i = 0; i < sizeof driver_patterns / sizeof driver_patterns[0]; i += 1)
		if (fnmatch(driver_patterns[i], name, 0) == 0)
			return true;
	return false;
}

/*
 * Creates a symlink to one driver file. The symlink points to the file's fully resolved path. Without that, an
 * absolute symlink along the path would lead to the local node's files instead of this node's.
 */
static void link_driver(const char *directory, const char *name)
{
	char path[512], proc_fd_path[64], target[512], link[512];
	snprintf(path, sizeof path, "%s/%s", directory, name);
	int file = open_in_root(NODE_ROOT, path);
	snprintf(proc_fd_path, sizeof proc_fd_path, "/proc/thread-self/fd/%d", file);
	ssize_t length = file < 0 ? -1 : readlink(proc_fd_path, target, sizeof target - 1);
	if (file >= 0)
		close(file);
	if (length < 0)
		return;
	target[length] = '\0';
	snprintf(link, sizeof link, "%s/%s", link_directory, name);
	mkdir(link_directory, 0755);
	if (symlink(target, link) < 0) {
		/* An earlier directory has a file of the same name, which takes precedence. */
	}
}

void link_gpu_drivers(void)
{
	char path[512];
	for (size_t i = 0; i < sizeof search_directories / sizeof search_directories[0]; i += 1) {
		snprintf(path, sizeof path, NODE_ROOT "%s", search_directories[i]);
		DIR *directory = opendir(path);
		for (const struct dirent *found; directory != NULL && (found = readdir(directory)) != NULL;)
			if (is_driver(found->d_name))
				link_driver(search_directories[i], found->d_name);
		if (directory != NULL)
			closedir(directory);
	}
}
