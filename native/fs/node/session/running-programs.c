/*
 * Kills the processes that run a program or a shared library whose content has changed on the local node
 * (server/coherence/program-changes.c). They are found through their mappings, because system mounts report no opens.
 */
#include "running-programs.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "clock.h"
#include "memory.h"

/* How long the main thread waits for a search. Reading a process's mappings can wait for that very thread. */
enum { SEARCH_TIMEOUT_MS = 250 };

struct program_search {
	uint64_t inode_number;
	/* The device numbers of the file's two connections, or 0. */
	dev_t devices[2];
	/* The processes that the search has found. */
	pid_t *processes;
	size_t process_count;
	char path[PATH_MAX];
};

static bool is_executable_mapping(const char *line, const struct program_search *search)
{
	char permissions[5];
	unsigned major, minor;
	uint64_t inode_number;
	if (sscanf(line, "%*s %4s %*s %x:%x %" SCNu64, permissions, &major, &minor, &inode_number) != 4)
		return false;
	dev_t device = makedev(major, minor);
	return strchr(permissions, 'x') != NULL && inode_number == search->inode_number && device != 0 &&
	       (device == search->devices[0] || device == search->devices[1]);
}

static bool runs_program(int proc, pid_t pid, const struct program_search *search)
{
	char name[32], *line = NULL;
	size_t capacity = 0;
	snprintf(name, sizeof name, "%d/maps", pid);
	FILE *mappings = fdopen(openat(proc, name, O_RDONLY | O_CLOEXEC), "r");
	if (mappings == NULL)
		return false;
	bool is_found = false;
	while (!is_found && getline(&line, &capacity, mappings) > 0)
		is_found = is_executable_mapping(line, search);
	free(line);
	fclose(mappings);
	return is_found;
}

/* Finds the processes that run the program. This may block. */
static void search_for_program(void *context, void *data)
{
	int proc = ((const struct program_searcher *)context)->queue.descriptor;
	struct program_search *search = data;
	DIR *entries = fdopendir(openat(proc, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	if (entries == NULL)
		return;
	for (const struct dirent *each; (each = readdir(entries)) != NULL;) {
		pid_t pid = atoi(each->d_name);
		if (pid <= 0 || !runs_program(proc, pid, search))
			continue;
		search->processes = reallocate(search->processes, search->process_count + 1, sizeof pid);
		search->processes[search->process_count++] = pid;
	}
	closedir(entries);
	/* The scan may have been blocked for long enough that a process has exited, and another has its PID. */
	size_t confirmed_count = 0;
	for (size_t i = 0; i < search->process_count; i += 1)
		if (runs_program(proc, search->processes[i], search))
			search->processes[confirmed_count++] = search->processes[i];
	search->process_count = confirmed_count;
}

/* Kills the processes that a search has found, and reports them to the file server. */
static void finish_program_search(void *context, void *data)
{
	struct program_searcher *searcher = context;
	struct program_search *search = data;
	struct map commands = {0};
	/* Find all commands first, because killing a process changes the parent of its children. */
	for (size_t i = 0; i < search->process_count; i += 1) {
		uint32_t command = find_origin(searcher->commands, search->processes[i]).command;
		if (map_get(&commands, command) == NULL)
			wire_send(searcher->wire, MESSAGE_PROGRAM_KILLED, &command, sizeof command,
			          search->path, strlen(search->path));
		map_put(&commands, command, search);
	}
	for (size_t i = 0; i < search->process_count; i += 1)
		kill(search->processes[i], SIGKILL);
	wire_send(searcher->wire, MESSAGE_PROGRAM_KILLED, NULL, 0, NULL, 0);
	searcher->search_count -= 1;
	map_clear(&commands);
	free(search->processes);
}

void stop_changed_program(struct program_searcher *searcher, const struct changed_program *program,
                          size_t length)
{
	struct program_search search = {.inode_number = program->inode_number};
	for (size_t i = 0; i < 2; i += 1) {
		const struct connection *connection =
			find_connection(searcher->connections, program->nodeid >> FILESYSTEM_SHIFT,
		                        i == 0 ? 0 : SYSTEM_MOUNT_BIT);
		search.devices[i] = connection == NULL ? 0 : connection->device_number;
	}
	snprintf(search.path, sizeof search.path, "%.*s", (int)(length - sizeof *program),
	         (const char *)(program + 1));
	struct task task = {
		.run = search_for_program, .complete = finish_program_search, .context = searcher};
	task.data = copy_bytes(&search, sizeof search);
	task_queue_add(&searcher->queue, task);
	searcher->search_count += 1;
	/* The next messages may carry the new content, which must not reach the processes. */
	int64_t deadline_ms = now_ms() + SEARCH_TIMEOUT_MS;
	bool is_searcher_stuck = searcher->search_count > 1;
	while (!is_searcher_stuck && searcher->search_count > 0 && complete_task(ms_until(deadline_ms)))
		continue;
}
