/* Finds the command to which a requesting process belongs. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "command-registry.h"
#include "mount.h"

const char *read_status_field(int proc, pid_t pid, const char *label, char text[STATUS_BYTES])
{
	char path[32];
	snprintf(path, sizeof path, "%d/status", pid);
	int file = openat(proc, path, O_RDONLY | O_CLOEXEC);
	if (file < 0)
		return "";
	ssize_t length = read(file, text, STATUS_BYTES - 1);
	close(file);
	text[length > 0 ? length : 0] = '\0';
	const char *field = strstr(text, label);
	return field == NULL ? "" : field + strlen(label);
}

pid_t read_status_pid(int proc, pid_t pid, const char *label)
{
	char text[STATUS_BYTES];
	return atoi(read_status_field(proc, pid, label, text));
}

uint32_t find_command_of_process(const struct remote_fs *fs, uint32_t thread)
{
	/* The supervisor leads the command's session, so the first iteration succeeds unless setsid(2) was called. */
	for (pid_t pid = (pid_t)thread; pid > 1; pid = read_status_pid(fs->proc, pid, "\nPPid:")) {
		pid_t session = getsid(pid);
		uint32_t command = session > 0 ? find_registered_command(fs->command_registry, session) : 0;
		if (command != 0)
			return command;
	}
	return 0;
}
