/* Walks the process tree in /proc. */
#include "descendants.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "descriptors.h"
#include "memory.h"

enum {
	PATH_BYTES = 64,
	CHUNK_BYTES = 1024,
	INITIAL_CAPACITY = 64,
};

/*
 * Returns the next numeric entry of /proc or of a /proc/PID/task directory. After the last entry, closes the
 * directory and returns 0.
 */
static pid_t next_pid(DIR *directory)
{
	struct dirent *entry;
	while (directory != NULL && (entry = readdir(directory)) != NULL)
		if (entry->d_name[0] >= '1' && entry->d_name[0] <= '9')
			return atoi(entry->d_name);
	if (directory != NULL)
		closedir(directory);
	return 0;
}

/* Reads /proc/PID/stat into `text`, which is empty if the process has exited. */
static const char *read_stat(pid_t pid, char text[CHUNK_BYTES])
{
	char path[PATH_BYTES];
	snprintf(path, sizeof path, "/proc/%d/stat", pid);
	return read_small_file(AT_FDCWD, path, text, CHUNK_BYTES);
}

static void add_pid(struct descendants *list, pid_t pid, bool sends_sigstop)
{
	char text[CHUNK_BYTES];
	if (!sends_sigstop && strstr(read_stat(pid, text), "(dsh-job-service)") != NULL)
		return;
	if (list->count == list->capacity) {
		list->capacity = list->capacity > 0 ? list->capacity * 2 : INITIAL_CAPACITY;
		list->pids = reallocate(list->pids, list->capacity, sizeof list->pids[0]);
	}
	list->pids[list->count] = pid;
	list->count += 1;
	if (sends_sigstop)
		kill(pid, SIGSTOP);
}

/*
 * Adds the children of every thread of `parent`. Returns false if a thread has no `children` file in /proc, as
 * on a kernel without CONFIG_PROC_CHILDREN.
 */
static bool add_children(struct descendants *list, pid_t parent, bool sends_sigstop)
{
	char path[PATH_BYTES];
	bool kernel_lists_children = true;
	snprintf(path, sizeof path, "/proc/%d/task", parent);
	DIR *threads = opendir(path);
	for (pid_t thread; (thread = next_pid(threads)) != 0;) {
		snprintf(path, sizeof path, "/proc/%d/task/%d/children", parent, thread);
		FILE *children = fopen(path, "re");
		kernel_lists_children = kernel_lists_children && children != NULL;
		if (children == NULL)
			continue;
		for (pid_t child; fscanf(children, "%d", &child) == 1;)
			if (child > 0)
				add_pid(list, child, sends_sigstop);
		fclose(children);
	}
	return kernel_lists_children;
}

/* Returns the parent of `pid`, or 0 if the process has just exited. */
static pid_t parent_of(pid_t pid)
{
	char text[CHUNK_BYTES];
	pid_t parent = 0;
	/* The parent's PID follows the process name, which may contain anything, even parentheses. */
	const char *rest = strrchr(read_stat(pid, text), ')');
	return rest != NULL && sscanf(rest, ") %*c %d", &parent) == 1 ? parent : 0;
}

static bool contains(const struct descendants *list, pid_t pid)
{
	for (size_t i = 0; i < list->count; i += 1)
		if (list->pids[i] == pid)
			return true;
	return false;
}

/* Adds the processes whose parent is `root` or is in the list. Returns false if there were none. */
static bool add_children_by_scanning(struct descendants *list, pid_t root, bool sends_sigstop)
{
	size_t before = list->count;
	DIR *proc_directory = opendir("/proc");
	for (pid_t pid; (pid = next_pid(proc_directory)) != 0;) {
		pid_t parent = parent_of(pid);
		if ((parent == root || contains(list, parent)) && !contains(list, pid))
			add_pid(list, pid, sends_sigstop);
	}
	return list->count > before;
}

void list_descendants(struct descendants *list, pid_t root, bool sends_sigstop)
{
	*list = (struct descendants){0};
	/*
	 * Test only `root` to find out whether the kernel lists children. The `children` file of any other
	 * process may be missing merely because that process has exited.
	 */
	bool kernel_lists_children = add_children(list, root, sends_sigstop);
	for (size_t i = 0; kernel_lists_children && i < list->count; i += 1)
		add_children(list, list->pids[i], sends_sigstop);
	while (!kernel_lists_children && add_children_by_scanning(list, root, sends_sigstop))
		continue;
}

void signal_session(pid_t session, int signal, pid_t excluded)
{
	DIR *proc_directory = opendir("/proc");
	for (pid_t pid; (pid = next_pid(proc_directory)) != 0;)
		if (pid != excluded && getsid(pid) == session)
			kill(pid, signal);
}
