/* Creates a batch job's directory, and ensures that it is removed. */
#include "job-directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "descendants.h"
#include "descriptors.h"
#include "diagnostic.h"
#include "private-directory.h"

void fail_batch_job(const char *action, const char *path)
{
	print_diagnostic("cannot %s %s: %s", action, path, strerror(errno));
	_exit(1);
}

/*
 * Removes what it can of an entry, but enters no other filesystem. nftw(3) would also compare the devices of files,
 * which on overlayfs differ from that of their directory.
 */
static void remove_entry(int parent, const char *name, dev_t device)
{
	struct stat status;
	if (unlinkat(parent, name, 0) == 0 || fstatat(parent, name, &status, AT_SYMLINK_NOFOLLOW) < 0 ||
	    !S_ISDIR(status.st_mode) || status.st_dev != device)
		return;
	/* Tools such as Go leave read-only directories. */
	if ((status.st_mode & S_IRWXU) != S_IRWXU && fchmodat(parent, name, S_IRWXU, 0) < 0)
		return;
	DIR *directory = fdopendir(openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
	if (directory == NULL)
		return;
	for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
		if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
			remove_entry(dirfd(directory), entry->d_name, device);
	closedir(directory);
	unlinkat(parent, name, AT_REMOVEDIR);
}

static void remove_tree(const char *path)
{
	struct stat status;
	if (lstat(path, &status) == 0)
		remove_entry(AT_FDCWD, path, status.st_dev);
}

_Noreturn static void run_guard(const char *path, int pipe_end)
{
	setsid();
	close_descriptors_except(&pipe_end, 1);
	pid_t session = 0;
	/* Nothing follows the session, so the last read waits until the pipe closes. */
	while (read(pipe_end, &session, sizeof session) > 0)
		continue;
	/* The script's own group dies at once, so that it cannot fork while the others are found. */
	if (session > 0) {
		kill(-session, SIGKILL);
		kill_session(session);
	}
	remove_tree(path);
	_exit(0);
}

void create_job_directory(struct job_directory *directory, const char *name)
{
	struct private_directory parent;
	int descriptor = open_private_directory(&parent, PRIVATE_TEMPORARY, NULL, PRIVATE_CREATE);
	if (descriptor < 0) {
		print_diagnostic("%s", parent.problem);
		_exit(1);
	}
	close(descriptor);
	snprintf(directory->path, sizeof directory->path, "%.64s/%.255s", parent.path, name);

	int ends[2];
	/* The guard has its name from the start, which keeps it out of every list of the job's processes. */
	prctl(PR_SET_NAME, BATCH_GUARD_NAME);
	if (pipe2(ends, O_CLOEXEC) < 0 || (directory->guard = fork()) < 0)
		fail_batch_job("guard", directory->path);
	if (directory->guard == 0)
		run_guard(directory->path, ends[0]);
	prctl(PR_SET_NAME, SLURM_PROCESS_NAME);
	close(ends[0]);
	directory->guard_pipe = ends[1];
	if (mkdir(directory->path, S_IRWXU) < 0 ||
	    mkdir(locate_in_job_directory(directory, "tmp"), S_IRWXU) < 0)
		fail_batch_job("create", directory->path);
}

const char *locate_in_job_directory(const struct job_directory *directory, const char *name)
{
	static char path[PATH_MAX + NAME_MAX];
	snprintf(path, sizeof path, "%s/%s", directory->path, name);
	return path;
}

int listen_in_job_directory(const struct job_directory *directory, const char *name)
{
	const char *path = locate_in_job_directory(directory, name);
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	errno = ENAMETOOLONG;
	if (strlen(path) >= sizeof address.sun_path)
		fail_batch_job("listen at", path);
	strcpy(address.sun_path, path);
	if (bind(listener, (void *)&address, sizeof address) < 0 || listen(listener, SOMAXCONN) < 0)
		fail_batch_job("listen at", path);
	return listener;
}

void guard_script(const struct job_directory *directory, pid_t session)
{
	(void)!write(directory->guard_pipe, &session, sizeof session);
}

void remove_job_directory(struct job_directory *directory)
{
	remove_tree(directory->path);
	if (directory->guard > 0 && kill(directory->guard, SIGKILL) == 0)
		waitpid(directory->guard, NULL, 0);
}
