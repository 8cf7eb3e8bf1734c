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

#include "request/caller.h"
#include "descriptors.h"
#include "private-directory.h"

/* A job that prints without end must not fill the disk, and neither must many jobs. */
#define OUTPUT_BYTES_MAX (INT64_C(1) << 30)
#define ALL_OUTPUTS_BYTES_MAX (INT64_C(4) << 30)

enum { KEPT_SECONDS = 30 * 24 * 3600, PATH_BYTES = 64 };

/* Returns -1 while its keeper lives. */
static int open_ended(int parent, const char *name)
{
	int folder = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (folder >= 0 && flock(folder, LOCK_EX | LOCK_NB) < 0)
		close_descriptor(&folder);
	return folder;
}

static void remove_job(int parent, const char *name)
{
	int folder = open_ended(parent, name);
	DIR *files = folder < 0 ? NULL : fdopendir(folder);
	if (files == NULL)
		return;
	for (struct dirent *entry; (entry = readdir(files)) != NULL;)
		unlinkat(folder, entry->d_name, 0);
	unlinkat(parent, name, AT_REMOVEDIR);
	closedir(files);
}

static void empty_output(int parent, const char *name)
{
	int folder = open_ended(parent, name);
	if (folder >= 0 && unlinkat(folder, "output", 0) == 0)
		close(openat(folder, "output", O_WRONLY | O_CREAT, 0400));
	close_descriptor(&folder);
}

static int is_job(const struct dirent *entry)
{
	return entry->d_name[0] == 'd' &&
	       strspn(entry->d_name + 1, "0123456789") + 1 == strlen(entry->d_name);
}

/* The oldest comes first. Returns how many there are. The caller ends soon, so nobody frees them. */
static int list_jobs(int parent, struct dirent ***jobs)
{
	char path[PATH_BYTES];
	snprintf(path, sizeof path, "/proc/self/fd/%d", parent);
	return scandir(path, jobs, is_job, versionsort);
}

void job_folder_remove_old(const struct job_folder *folder)
{
	struct dirent **jobs;
	int64_t bytes = 0;
	int count = list_jobs(folder->parent, &jobs);
	/* The newest stays, so that no number is used twice. */
	for (int i = count - 2; i >= 0; i -= 1) {
		const char *name = jobs[i]->d_name;
		char output[sizeof jobs[i]->d_name + 8];
		struct stat status;
		snprintf(output, sizeof output, "%s/output", name);
		if (fstatat(folder->parent, name, &status, 0) == 0 &&
		    status.st_mtime < time(NULL) - KEPT_SECONDS)
			remove_job(folder->parent, name);
		if (fstatat(folder->parent, output, &status, 0) < 0)
			continue;
		if (bytes + status.st_size > ALL_OUTPUTS_BYTES_MAX)
			empty_output(folder->parent, name);
		else
			bytes += status.st_size;
	}
}

static unsigned long find_newest(int parent)
{
	unsigned long newest = 0;
	DIR *jobs = fdopendir(openat(parent, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	for (struct dirent *entry; jobs != NULL && (entry = readdir(jobs)) != NULL;) {
		unsigned long number = is_job(entry) ? strtoul(entry->d_name + 1, NULL, 10) : 0;
		newest = number > newest ? number : newest;
	}
	if (jobs != NULL)
		closedir(jobs);
	return newest;
}

/* Takes the next free number. */
static bool make_numbered(struct job_folder *folder)
{
	unsigned long number = find_newest(folder->parent);
	do {
		number += 1;
		snprintf(folder->name, sizeof folder->name, "d%lu", number);
		if (mkdirat(folder->parent, folder->name, 0700) == 0) {
			folder->descriptor =
				openat(folder->parent, folder->name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
			/* While the keeper holds this lock, systemd-tmpfiles does not clean the folder up. */
			return folder->descriptor >= 0 && flock(folder->descriptor, LOCK_SH) == 0;
		}
	} while (errno == EEXIST);
	return false;
}

static int open_file(const struct job_folder *folder, const char *name)
{
	return openat(folder->descriptor, name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
}

/* It writes over what is there, which needs no room on the disk. */
static bool write_words(const struct job_folder *folder, const char *name, char *const words[])
{
	FILE *file = fdopen(open_file(folder, name), "w");
	bool is_written = file != NULL;
	for (size_t i = 0; is_written && words[i] != NULL; i += 1)
		is_written = fwrite(words[i], strlen(words[i]) + 1, 1, file) == 1;
	return file != NULL && fclose(file) == 0 && is_written;
}

static bool make_files(struct job_folder *folder, char *const command[], char *const call[], mode_t mask)
{
	char octal[8];
	snprintf(octal, sizeof octal, "%o", mask & 0777);
	if (!write_words(folder, "command", command) || !write_words(folder, "call", call) ||
	    !write_words(folder, "environment", environ) ||
	    !write_words(folder, "directory", (char *[]){(char *)kernel_path(), NULL}) ||
	    !write_words(folder, "node", (char *[]){"", NULL}) ||
	    !write_words(folder, "umask", (char *[]){octal, NULL}) ||
	    mkfifoat(folder->descriptor, folder->state, 0600) < 0)
		return false;
	folder->alive = open_file(folder, folder->state);
	folder->output = open_file(folder, "output");
	return folder->alive >= 0 && folder->output >= 0;
}

bool job_folder_make(struct job_folder *folder, char *const command[], char *const call[],
                     struct outcome *outcome)
{
	struct own_directory jobs;
	/* The files of the job are for its user alone, whatever the command's umask is. */
	mode_t mask = umask(077);
	*folder = (struct job_folder){.descriptor = -1, .state = "new"};
	folder->parent = open_own_directory(&jobs, OWN_PERSISTENT, "jobs", OWN_CREATE);
	bool is_made =
		folder->parent >= 0 && make_numbered(folder) && make_files(folder, command, call, mask);
	if (folder->parent < 0)
		outcome_not_started(outcome, "%s", jobs.problem);
	else if (!is_made)
		outcome_not_started(outcome, "cannot keep the output in %s: %s", jobs.path, strerror(errno));
	if (!is_made && folder->descriptor >= 0)
		job_folder_remove(folder);
	umask(mask);
	return is_made;
}

void job_folder_remove(struct job_folder *folder)
{
	close_descriptor(&folder->descriptor);
	remove_job(folder->parent, folder->name);
}

static void set_state(struct job_folder *folder, const char *word, int number)
{
	char state[sizeof folder->state] = "";
	snprintf(state, sizeof state, "%s-%d", word, number);
	if (renameat(folder->descriptor, folder->state, folder->descriptor, state) == 0)
		memcpy(folder->state, state, sizeof state);
}

void job_folder_note_start(struct job_folder *folder, pid_t process)
{
	set_state(folder, "running", process);
}

void job_folder_note_node(const struct job_folder *folder, const char *node)
{
	write_words(folder, "node", (char *[]){(char *)node, NULL});
}

void job_folder_note_end(struct job_folder *folder, enum verdict verdict, int status)
{
	static const char *const words[] = {
		[VERDICT_EXITED] = "exited",
		[VERDICT_SIGNALLED] = "exited",
		[VERDICT_NOT_STARTED] = "not-started",
		[VERDICT_TIMED_OUT] = "timed-out",
		[VERDICT_LOST] = "lost",
	};
	if (WIFSIGNALED(status))
		set_state(folder, "killed", WTERMSIG(status));
	else
		set_state(folder, words[verdict], WEXITSTATUS(status));
	/* Whoever waits for the end wakes up now. */
	close(folder->alive);
}

void job_folder_keep(struct job_folder *folder, const char *text, size_t length)
{
	ssize_t written = 0;
	if (folder->output_bytes < OUTPUT_BYTES_MAX)
		written = write(folder->output, text, length);
	folder->output_bytes += written > 0 ? (uint64_t)written : 0;
	/* It may go on if there is room again: our descriptor stays writable. */
	if (written != (ssize_t)length)
		fchmod(folder->output, 0400);
}
