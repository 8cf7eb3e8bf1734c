/* Compares descriptors by their links in /proc, and those for /dev/null by a flag. */
#include "output-holders.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "descendants.h"
#include "descriptors.h"
#include "process-status.h"

static const char null_path[] = "/dev/null";

/*
 * The flag that tells an inherited /dev/null from the one in `job >/dev/null &`. The flag has no effect on
 * this device, so no program sets it. kcmp(2) would need no flag, but containers forbid it.
 */
enum { NULL_OUTPUT_FLAG = O_DSYNC };

void mark_null_outputs(void)
{
	char link[PATH_MAX];
	int marked = open(null_path, O_RDWR | NULL_OUTPUT_FLAG | O_CLOEXEC);
	for (int each = STDOUT_FILENO; marked >= 0 && each <= STDERR_FILENO; each += 1)
		if (strcmp(read_descriptor_link(each, link, sizeof link), null_path) == 0)
			dup2(marked, each);
	close_descriptor(&marked);
}

void record_outputs(struct command_outputs *outputs, const struct command *command,
                    const struct endpoints *ends)
{
	for (int each = STDOUT_FILENO; each <= STDERR_FILENO; each += 1)
		if ((command->closed >> each & 1) == 0)
			read_descriptor_link(ends->command[each] >= 0 ? ends->command[each] : each,
			                     outputs->links[each - STDOUT_FILENO], PATH_MAX);
}

static bool is_marked(pid_t pid, int descriptor)
{
	char path[64], info[256];
	snprintf(path, sizeof path, "/proc/%d/fdinfo/%d", pid, descriptor);
	const char *flags = strstr(read_small_file(AT_FDCWD, path, info, sizeof info), "flags:");
	return flags != NULL && (strtol(flags + strlen("flags:"), NULL, 8) & NULL_OUTPUT_FLAG) != 0;
}

static int find_output(pid_t pid, const char *link)
{
	/* Standard input does not count, although it may be the same terminal or socket. */
	int found = find_descriptor(pid, link, STDOUT_FILENO);
	while (found >= 0 && strcmp(link, null_path) == 0 && !is_marked(pid, found))
		found = find_descriptor(pid, link, found + 1);
	return found;
}

bool holds_output(const struct command_outputs *outputs, pid_t pid)
{
	for (int i = 0; i < 2; i += 1) {
		int found = outputs->links[i][0] != '\0' ? find_output(pid, outputs->links[i])
		                                         : DESCRIPTOR_ABSENT;
		if (found >= 0 || (found == DESCRIPTOR_UNKNOWN && !outputs->are_closed))
			return true;
	}
	return !outputs->are_closed && read_process_status(pid).has_exited_leader;
}
