/*
 * Implements the directory check, and detects mounts and unmounts, which invalidate the results of earlier
 * checks.
 */
#include "directory-check.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "constants.generated.h"
#include "descriptors.h"
#include "environment.h"

static bool print_file_contents(const char *path)
{
	char bytes[65536];
	ssize_t length = 0;
	int file = open(path, O_RDONLY | O_CLOEXEC);
	while (file >= 0 && (length = read(file, bytes, sizeof bytes)) > 0)
		fwrite(bytes, 1, (size_t)length, stdout);
	close(file);
	return file >= 0 && length == 0;
}

/*
 * Prints the names and paths of the GPU driver's files in a directory. The paths are resolved, because in the
 * mount namespace an absolute link would lead to the caller's files.
 */
static void print_driver_files(const char *directory)
{
	char path[PATH_MAX], resolved[PATH_MAX];
	DIR *entries = opendir(directory);
	if (entries == NULL)
		return;
	for (const struct dirent *entry; (entry = readdir(entries)) != NULL;) {
		if (!has_any_prefix(entry->d_name, driver_prefixes))
			continue;
		snprintf(path, sizeof path, "%s/%s", directory, entry->d_name);
		if (realpath(path, resolved) != NULL && !strchr(path, '\n') && !strchr(resolved, '\n'))
			printf("driver %s %s\n", entry->d_name, resolved);
	}
	closedir(entries);
}

static bool print_node_info(void)
{
	struct utsname kernel;
	char boot_id[64];
	if (uname(&kernel) < 0)
		return false;
	puts(kernel.machine);
	/* A sandbox may have no boot ID, and the line is then empty. */
	read_small_file(AT_FDCWD, "/proc/sys/kernel/random/boot_id", boot_id, sizeof boot_id);
	printf("%.*s\n", (int)strcspn(boot_id, "\n"), boot_id);
	/*
	 * Report sssd's directory as a node-local path, because programs resolve user names through the sockets
	 * in it.
	 */
	if (access("/var/lib/sss/pipes", F_OK) == 0)
		puts("/var/lib/sss");
	/*
	 * Each line of /etc/dsh/directories names a node-local path, such as a scratch directory. Most nodes do
	 * not have that file.
	 */
	if (print_file_contents(NODE_DIRECTORIES_FILE))
		puts("");
	for (const char *const *each = driver_directories; *each != NULL; each += 1)
		print_driver_files(*each);
	return print_file_contents("/proc/self/mountinfo");
}

int describe_directory(char *const arguments[])
{
	struct stat found;
	const char *path = arguments[0], *sentinel = arguments[1];
	/* chdir(2) triggers an automount, which stat(2) does not. A single file can be a mount point too. */
	bool exists = chdir(path) == 0 ? stat(".", &found) == 0 : errno == ENOTDIR && stat(path, &found) == 0;
	if (!exists || (sentinel != NULL && sentinel[0] != '\0' && unlink(sentinel) != 0))
		return 1;
	printf("%ju %ju\n", (uintmax_t)found.st_dev, (uintmax_t)found.st_ino);
	bool is_printed = sentinel == NULL || sentinel[0] != '\0' || print_node_info();
	return is_printed && fflush(stdout) == 0 ? 0 : 1;
}

/* Returns true if ldconfig(8) has run since the previous call, as it does when a GPU driver is installed. */
static bool have_libraries_changed(struct mount_tracker *mount_tracker)
{
	struct stat cache;
	struct timespec previous = mount_tracker->library_cache_ctime;
	if (stat("/etc/ld.so.cache", &cache) < 0)
		return false;
	mount_tracker->library_cache_ctime = cache.st_ctim;
	return cache.st_ctim.tv_sec != previous.tv_sec || cache.st_ctim.tv_nsec != previous.tv_nsec;
}

void mount_tracker_open(struct mount_tracker *mount_tracker)
{
	*mount_tracker =
		(struct mount_tracker){.mountinfo = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC)};
	have_libraries_changed(mount_tracker);
}

/*
 * Returns true if the mount table has changed since the previous call. The kernel reports each change once; see
 * proc(5).
 */
static bool have_mounts_changed(int mountinfo)
{
	struct pollfd watched = {.fd = mountinfo, .events = POLLPRI};
	return poll(&watched, 1, 0) > 0;
}

bool record_and_check_generation(struct mount_tracker *mount_tracker, uint64_t mount_generation)
{
	bool has_new_libraries = have_libraries_changed(mount_tracker);
	if (have_mounts_changed(mount_tracker->mountinfo) || has_new_libraries)
		mount_tracker->oldest_valid_generation = mount_tracker->newest_generation + 1;
	if (mount_generation > mount_tracker->newest_generation)
		mount_tracker->newest_generation = mount_generation;
	return mount_generation >= mount_tracker->oldest_valid_generation;
}
