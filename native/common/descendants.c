/* Walks the process tree in /proc. */
#include "descendants.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "constants.generated.h"
#include "descriptors.h"
#include "memory.h"

enum {
	PATH_BYTES = 64,
	CHUNK_BYTES = 1024,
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

/* Reads /proc/PID/NAME into `text`, which is empty if the process has exited. */
static const char *read_process_file(pid_t pid, const char *name, char text[CHUNK_BYTES])
{
	char path[PATH_BYTES];
	snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
	return read_small_file(AT_FDCWD, path, text, CHUNK_BYTES);
}

void read_process_stat(pid_t pid, uint64_t fields[STAT_FIELD_COUNT])
{
	char text[CHUNK_BYTES];
	/* The process name may contain anything, even parentheses. A one-letter state follows it. */
	char *next = strrchr(read_process_file(pid, "stat", text), ')');
	next = next != NULL ? next + strlen(") S") : strchr(text, '\0');
	for (int number = STAT_PARENT; number < STAT_FIELD_COUNT; number += 1)
		fields[number] = strtoull(next, &next, 10);
}

const char *read_status_field(int proc, pid_t pid, const char *label, char text[STATUS_BYTES])
{
	char path[32];
	snprintf(path, sizeof path, "%d/status", pid);
	read_small_file(proc, path, text, STATUS_BYTES);
	const char *field = strstr(text, label);
	return field == NULL ? "" : field + strlen(label);
}

pid_t read_status_pid(int proc, pid_t pid, const char *label)
{
	char text[STATUS_BYTES];
	return atoi(read_status_field(proc, pid, label, text));
}

void append_pid(struct descendants *list, pid_t pid)
{
	list->pids = reallocate(list->pids, list->count + 1, sizeof list->pids[0]);
	list->pids[list->count] = pid;
	list->count += 1;
}

static bool is_in_session(pid_t pid, const struct descendant_filter *filter)
{
	return filter->session == 0 || getsid(pid) == filter->session;
}

static void add_pid(struct descendants *list, pid_t pid, const struct descendant_filter *filter)
{
	char name[1 + CHUNK_BYTES] = "\n";
	bool is_service =
		*read_process_file(pid, "comm", name + 1) != '\0' && strstr(SERVICE_NAMES, name) != NULL;
	if (filter->drains_agent && strcmp(name + 1, AGENT_NAME "\n") == 0)
		kill(pid, SIGTERM);
	if ((is_service && !filter->includes_services) || contains_pid(&filter->excluded, pid))
		return;
	append_pid(list, pid);
	if (filter->sends_sigstop && is_in_session(pid, filter))
		kill(pid, SIGSTOP);
}

/*
 * Adds the children of every thread of `parent`. Returns false if a thread has no `children` file in /proc, as
 * on a kernel without CONFIG_PROC_CHILDREN.
 */
static bool add_children(struct descendants *list, pid_t parent, const struct descendant_filter *filter)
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
				add_pid(list, child, filter);
		fclose(children);
	}
	return kernel_lists_children;
}

bool contains_pid(const struct descendants *list, pid_t pid)
{
	for (size_t i = 0; i < list->count; i += 1)
		if (list->pids[i] == pid)
			return true;
	return false;
}

/* Adds the processes whose parent is `root` or is in the list. Returns false if there were none. */
static bool add_children_by_scanning(struct descendants *list, pid_t root,
                                     const struct descendant_filter *filter)
{
	size_t before = list->count;
	DIR *proc_directory = opendir("/proc");
	for (pid_t pid; (pid = next_pid(proc_directory)) != 0;) {
		uint64_t fields[STAT_FIELD_COUNT];
		read_process_stat(pid, fields);
		pid_t parent = (pid_t)fields[STAT_PARENT];
		if ((parent == root || contains_pid(list, parent)) && !contains_pid(list, pid))
			add_pid(list, pid, filter);
	}
	return list->count > before;
}

void list_descendants(struct descendants *list, pid_t root, const struct descendant_filter *filter)
{
	*list = (struct descendants){0};
	/*
	 * Test only `root` to find out whether the kernel lists children. The `children` file of any other
	 * process may be missing merely because that process has exited.
	 */
	bool kernel_lists_children = add_children(list, root, filter);
	for (size_t i = 0; kernel_lists_children && i < list->count; i += 1)
		add_children(list, list->pids[i], filter);
	while (!kernel_lists_children && add_children_by_scanning(list, root, filter))
		continue;
	/* This comes last, because a process that leaves the session does not take its children along. */
	size_t count = 0;
	for (size_t i = 0; i < list->count; i += 1)
		if (is_in_session(list->pids[i], filter))
			list->pids[count++] = list->pids[i];
	list->count = count;
}

int find_descriptor(pid_t pid, const char *target, int first)
{
	char path[PATH_BYTES];
	snprintf(path, sizeof path, "/proc/%d/fd", pid);
	DIR *directory = opendir(path);
	if (directory == NULL)
		return errno == ENOENT ? DESCRIPTOR_ABSENT : DESCRIPTOR_UNKNOWN;
	int found = DESCRIPTOR_ABSENT;
	for (struct dirent *entry; found == DESCRIPTOR_ABSENT && (entry = readdir(directory)) != NULL;) {
		char link[PATH_MAX] = "";
		if (atoi(entry->d_name) < first)
			continue;
		if (readlinkat(dirfd(directory), entry->d_name, link, sizeof link - 1) < 0 && errno == EACCES)
			found = DESCRIPTOR_UNKNOWN;
		else if (strcmp(link, target) == 0)
			found = atoi(entry->d_name);
	}
	closedir(directory);
	return found;
}

bool is_open_in_descendants(pid_t root, int descriptor)
{
	char target[PATH_MAX];
	struct descendants list;
	list_descendants(&list, root, &(struct descendant_filter){0});
	bool is_found = *read_descriptor_link(descriptor, target, sizeof target) == '\0' || list.count == 0;
	for (size_t i = 0; !is_found && i < list.count; i += 1)
		is_found = find_descriptor(list.pids[i], target, 0) != DESCRIPTOR_ABSENT;
	free(list.pids);
	return is_found;
}

void kill_session(pid_t session)
{
	DIR *proc_directory = opendir("/proc");
	for (pid_t pid; (pid = next_pid(proc_directory)) != 0;)
		if (getsid(pid) == session)
			kill(pid, SIGKILL);
}
