/* Compares files by their links in /proc, because following those could block on a filesystem. */
#include "process-status.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "descriptors.h"
#include "signal-set.h"

enum { PATH_BYTES = 64 };

static const char *format_proc_path(pid_t pid, const char *name, char path[PATH_BYTES])
{
	snprintf(path, PATH_BYTES, "/proc/%d/%s", pid, name);
	return path;
}

static const char *find_field(const char *text, const char *label)
{
	const char *field = strstr(text, label);
	return field == NULL ? "" : field + strlen(label);
}

struct process_status read_process_status(pid_t pid)
{
	/* The signal sets follow the user's groups, of which a directory service may grant thousands. */
	char path[PATH_BYTES], text[64 * 1024];
	read_small_file(AT_FDCWD, format_proc_path(pid, "status", path), text, sizeof text);
	char state = *find_field(text, "\nState:\t");
	struct process_status status = {
		.parent = atoi(find_field(text, "\nPPid:")),
		.is_stopped = state == 'T',
		.has_exited_leader = state == 'Z',
		.is_zombie = state == 'Z' && atoi(find_field(text, "\nThreads:")) <= 1,
		.blocked = strtoull(find_field(text, "\nSigBlk:"), NULL, 16),
		.ignored = strtoull(find_field(text, "\nSigIgn:"), NULL, 16),
		.caught = strtoull(find_field(text, "\nSigCgt:"), NULL, 16),
	};
	sscanf(text, "Name:\t%15[^\n]", status.name);
	return status;
}

static bool is_in_sigwait(pid_t pid)
{
	char path[PATH_BYTES], function[128];
	read_small_file(AT_FDCWD, format_proc_path(pid, "wchan", path), function, sizeof function);
	return strstr(function, "sigtimedwait") != NULL;
}

enum disposition read_disposition(pid_t pid, const struct process_status *status, int number)
{
	if (status->caught & signal_bit(number))
		return SIGNAL_CAUGHT;
	if (status->ignored & signal_bit(number))
		return SIGNAL_IGNORED;
	/* During sigwait(3), the kernel unblocks the awaited signals. */
	if (status->blocked & signal_bit(number) || is_in_sigwait(pid))
		return SIGNAL_BLOCKED;
	return SIGNAL_DEFAULT;
}

bool read_input_name(pid_t pid, char name[PATH_MAX])
{
	char path[PATH_BYTES];
	read_symlink(AT_FDCWD, format_proc_path(pid, "fd/0", path), name, PATH_MAX);
	return name[0] != '\0' && strncmp(name, "/dev/", strlen("/dev/")) != 0;
}

void list_outputs(pid_t pid, struct buffer *names)
{
	char path[PATH_BYTES], name[PATH_MAX];
	DIR *directory = opendir(format_proc_path(pid, "fd", path));
	if (directory == NULL)
		return;
	for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
		/* The link's own permissions show the descriptor's access mode. */
		struct stat link;
		if (fstatat(dirfd(directory), entry->d_name, &link, AT_SYMLINK_NOFOLLOW) < 0 ||
		    (link.st_mode & (S_IRUSR | S_IWUSR)) != S_IWUSR)
			continue;
		read_symlink(dirfd(directory), entry->d_name, name, sizeof name);
		buffer_append(names, name, strlen(name) + 1);
	}
	closedir(directory);
}

bool contains_name(const struct buffer *names, const char *name)
{
	for (size_t offset = 0; offset < buffer_length(names);) {
		const char *each = (const char *)buffer_front(names) + offset;
		if (strcmp(each, name) == 0)
			return true;
		offset += strlen(each) + 1;
	}
	return false;
}
