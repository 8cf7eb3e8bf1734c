/* Finds the command to which a requesting process belongs. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "command-registry.h"
#include "mount.h"

/*
 * Returns a thread's parent process, or 0. Reads `status`, because reading `stat` waits for a process in
 * execve(2), which may itself be waiting for this filesystem.
 */
static pid_t read_parent(int proc, pid_t pid)
{
	char path[32], text[512];
	snprintf(path, sizeof path, "%d/status", pid);
	int file = openat(proc, path, O_RDONLY | O_CLOEXEC);
	if (file < 0)
		return 0;
	ssize_t length = read(file, text, sizeof text - 1);
	close(file);
	text[length > 0 ? length : 0] = '\0';
	const char *field = strstr(text, "\nPPid:");
	return field == NULL ? 0 : atoi(field + strlen("\nPPid:"));
}

uint32_t find_command_of_process(const struct remote_fs *fs, uint32_t thread)
{
	/* The supervisor leads the command's session, so the first iteration succeeds unless setsid(2) was called. */
	for (pid_t pid = (pid_t)thread; pid > 1; pid = read_parent(fs->proc, pid)) {
		pid_t session = getsid(pid);
		uint32_t command = session > 0 ? find_registered_command(fs->command_registry, session) : 0;
		if (command != 0)
			return command;
	}
	return 0;
}
