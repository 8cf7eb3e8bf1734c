/* Creates, updates and cleans up the directories of detached jobs. */
#include "job-directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "descriptors.h"
#include "private-directory.h"
#include "request/caller.h"

/* Size limits for one job's output and for the output of all jobs, which keep the disk from filling up. */
#define OUTPUT_BYTES_MAX (INT64_C(1) << 30)
#define ALL_OUTPUTS_BYTES_MAX (INT64_C(4) << 30)

enum { RETENTION_SECONDS = 30 * 24 * 3600, PATH_BYTES = 64 };

/* Opens and locks the directory of a finished job. Returns -1 while its supervisor is alive. */
static int open_finished_job(int parent, const char *name)
{
	int directory = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (directory >= 0 && flock(directory, LOCK_EX | LOCK_NB) < 0)
		close_descriptor(&directory);
	return directory;
}

static void remove_job(int parent, const char *name)
{
	int directory = open_finished_job(parent, name);
	DIR *files = directory < 0 ? NULL : fdopendir(directory);
	if (files == NULL)
		return;
	for (struct dirent *entry; (entry = readdir(files)) != NULL;)
		unlinkat(directory, entry->d_name, 0);
	unlinkat(parent, name, AT_REMOVEDIR);
	closedir(files);
}

/*
 * Replaces a finished job's output with an empty file. The file is read-only to record that output was lost.
 */
static void discard_output(int parent, const char *name)
{
	int directory = open_finished_job(parent, name);
	if (directory >= 0 && unlinkat(directory, "output", 0) == 0)
		close(openat(directory, "output", O_WRONLY | O_CREAT, 0400));
	close_descriptor(&directory);
}

static int is_job_directory(const struct dirent *entry)
{
	return entry->d_name[0] == 'd' &&
	       strspn(entry->d_name + 1, "0123456789") + 1 == strlen(entry->d_name);
}

/*
 * Lists the jobs, oldest first, and returns their number. The list is never freed, because the process exits
 * soon.
 */
static int list_jobs(int parent, struct dirent ***jobs)
{
	char path[PATH_BYTES];
	snprintf(path, sizeof path, "/proc/self/fd/%d", parent);
	return scandir(path, jobs, is_job_directory, versionsort);
}

void job_directory_prune(const struct job_directory *job)
{
	struct dirent **jobs;
	int64_t bytes = 0;
	int count = list_jobs(job->parent, &jobs);
	/* Skip the newest job, because the next job ID is derived from it, and IDs must not be reused. */
	for (int i = count - 2; i >= 0; i -= 1) {
		const char *name = jobs[i]->d_name;
		char output[sizeof jobs[i]->d_name + 8];
		struct stat status;
		snprintf(output, sizeof output, "%s/output", name);
		if (fstatat(job->parent, name, &status, 0) == 0 &&
		    status.st_mtime < time(NULL) - RETENTION_SECONDS)
			remove_job(job->parent, name);
		if (fstatat(job->parent, output, &status, 0) < 0)
			continue;
		if (bytes + status.st_size > ALL_OUTPUTS_BYTES_MAX)
			discard_output(job->parent, name);
		else
			bytes += status.st_size;
	}
}

static unsigned long find_highest_job_number(int parent)
{
	unsigned long highest = 0;
	DIR *jobs = fdopendir(openat(parent, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	for (struct dirent *entry; jobs != NULL && (entry = readdir(jobs)) != NULL;) {
		unsigned long number = is_job_directory(entry) ? strtoul(entry->d_name + 1, NULL, 10) : 0;
		highest = number > highest ? number : highest;
	}
	if (jobs != NULL)
		closedir(jobs);
	return highest;
}

/* Creates the directory with the next free number, and locks it. */
static bool create_next_directory(struct job_directory *job)
{
	unsigned long number = find_highest_job_number(job->parent);
	do {
		number += 1;
		snprintf(job->id, sizeof job->id, "d%lu", number);
		if (mkdirat(job->parent, job->id, 0700) == 0) {
			job->descriptor = openat(job->parent, job->id, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
			/* The supervisor's lock also stops systemd-tmpfiles from cleaning up the directory. */
			return job->descriptor >= 0 && flock(job->descriptor, LOCK_SH) == 0;
		}
	} while (errno == EEXIST);
	return false;
}

static int open_file(const struct job_directory *job, const char *name)
{
	return openat(job->descriptor, name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
}

/*
 * Writes NUL-terminated strings to a file. An existing file is overwritten in place, which needs no free disk
 * space.
 */
static bool write_strings(const struct job_directory *job, const char *name, char *const strings[])
{
	FILE *file = fdopen(open_file(job, name), "w");
	bool is_written = file != NULL;
	for (size_t i = 0; is_written && strings[i] != NULL; i += 1)
		is_written = fwrite(strings[i], strlen(strings[i]) + 1, 1, file) == 1;
	return file != NULL && fclose(file) == 0 && is_written;
}

static bool create_files(struct job_directory *job, char *const command[], char *const dsh_arguments[],
                         mode_t command_umask)
{
	char octal[8];
	snprintf(octal, sizeof octal, "%o", command_umask & 0777);
	if (!write_strings(job, "command", command) || !write_strings(job, "call", dsh_arguments) ||
	    !write_strings(job, "environment", environ) ||
	    !write_strings(job, "directory", (char *[]){(char *)physical_directory(), NULL}) ||
	    !write_strings(job, "node", (char *[]){"", NULL}) ||
	    !write_strings(job, "umask", (char *[]){octal, NULL}) ||
	    mkfifoat(job->descriptor, job->state, 0600) < 0)
		return false;
	job->fifo = open_file(job, job->state);
	job->output = open_file(job, "output");
	return job->fifo >= 0 && job->output >= 0;
}

bool job_directory_create(struct job_directory *job, char *const command[], char *const dsh_arguments[],
                          struct outcome *outcome)
{
	struct private_directory jobs;
	/* The job's files are private to the user, whatever the command's umask is. */
	mode_t command_umask = umask(077);
	*job = (struct job_directory){.descriptor = -1, .state = "new"};
	job->parent = open_private_directory(&jobs, PRIVATE_PERSISTENT, "jobs", PRIVATE_CREATE);
	bool is_created = job->parent >= 0 && create_next_directory(job) &&
	                  create_files(job, command, dsh_arguments, command_umask);
	if (job->parent < 0)
		outcome_not_started(outcome, "%s", jobs.problem);
	else if (!is_created)
		outcome_not_started(outcome, "cannot save the output in %s: %s", jobs.path, strerror(errno));
	if (!is_created && job->descriptor >= 0)
		job_directory_remove(job);
	umask(command_umask);
	return is_created;
}

void job_directory_remove(struct job_directory *job)
{
	close_descriptor(&job->descriptor);
	remove_job(job->parent, job->id);
}

/* Records the job's state by renaming its FIFO to NAME-NUMBER. */
static void set_state(struct job_directory *job, const char *name, int number)
{
	char state[sizeof job->state] = "";
	snprintf(state, sizeof state, "%s-%d", name, number);
	if (renameat(job->descriptor, job->state, job->descriptor, state) == 0)
		memcpy(job->state, state, sizeof state);
}

void job_directory_record_start(struct job_directory *job, pid_t pid)
{
	set_state(job, "running", pid);
}

void job_directory_record_node(const struct job_directory *job, const char *node)
{
	write_strings(job, "node", (char *[]){(char *)node, NULL});
}

void job_directory_record_exit(struct job_directory *job, enum outcome_kind kind, int status)
{
	static const char *const state_names[] = {
		[OUTCOME_EXITED] = "exited",
		[OUTCOME_SIGNALED] = "exited",
		[OUTCOME_NOT_STARTED] = "not-started",
		[OUTCOME_TIMED_OUT] = "timed-out",
		[OUTCOME_LOST] = "lost",
	};
	if (WIFSIGNALED(status))
		set_state(job, "killed", WTERMSIG(status));
	else
		set_state(job, state_names[kind], WEXITSTATUS(status));
	/* Closing the FIFO wakes up the processes that wait for the job. */
	close(job->fifo);
}

void job_directory_append_output(struct job_directory *job, const char *text, size_t length)
{
	ssize_t written = 0;
	if (job->output_bytes < OUTPUT_BYTES_MAX)
		written = write(job->output, text, length);
	job->output_bytes += written > 0 ? (uint64_t)written : 0;
	/*
	 * Make the file read-only to record that output was lost. Logging still resumes if space becomes free,
	 * because the open descriptor stays writable.
	 */
	if (written != (ssize_t)length)
		fchmod(job->output, 0400);
}
