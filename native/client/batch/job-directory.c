/* Creates a batch job's directory, and ensures that it is removed. */
#include "job-directory.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "descriptors.h"
#include "diagnostic.h"
#include "private-directory.h"

void fail_batch_job(const char *action, const char *path)
{
	print_diagnostic("cannot %s %s: %s", action, path, strerror(errno));
	_exit(1);
}

/* Tools such as Go leave read-only directories. */
static int unlock_entry(const char *path, const struct stat *status, int type, struct FTW *position)
{
	(void)position;
	if ((type == FTW_D || type == FTW_DNR) && (status->st_mode & S_IRWXU) != S_IRWXU)
		chmod(path, S_IRWXU);
	return 0;
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *position)
{
	(void)status, (void)type, (void)position;
	remove(path);
	return 0;
}

static void remove_tree(const char *path)
{
	enum { OPEN_DIRECTORIES_MAX = 64 };
	nftw(path, unlock_entry, OPEN_DIRECTORIES_MAX, FTW_PHYS | FTW_MOUNT);
	nftw(path, remove_entry, OPEN_DIRECTORIES_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

_Noreturn static void run_guard(const char *path, int pipe_end)
{
	setsid();
	close_descriptors_except(&pipe_end, 1);
	pid_t group = 0;
	/* Nothing follows the group, so the last read waits until the pipe closes. */
	while (read(pipe_end, &group, sizeof group) > 0)
		continue;
	if (group > 0)
		kill(-group, SIGKILL);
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

void guard_script(const struct job_directory *directory, pid_t group)
{
	(void)!write(directory->guard_pipe, &group, sizeof group);
}

void remove_job_directory(struct job_directory *directory)
{
	remove_tree(directory->path);
	if (directory->guard > 0 && kill(directory->guard, SIGKILL) == 0)
		waitpid(directory->guard, NULL, 0);
}
