/* Finds the command to which a requesting process belongs. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "command-registry.h"
#include "mount.h"

pid_t read_status_pid(int proc, pid_t pid, const char *label)
{
	char path[32], text[512];
	snprintf(path, sizeof path, "%d/status", pid);
	int file = openat(proc, path, O_RDONLY | O_CLOEXEC);
	if (file < 0)
		return 0;
	ssize_t length = read(file, text, sizeof text - 1);
	close(file);
	text[length > 0 ? length : 0] = '\0';
	const char *field = strstr(text, label);
	return field == NULL ? 0 : atoi(field + strlen(label));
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
