/* Keeps the runtime history in the user's persistent directory, or else beside the agent's socket. */
#include "history-location.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "options/option-values.h"
#include "private-directory.h"

static bool open_persistent_table(struct history *history, uint64_t key, bool is_build)
{
	struct private_directory directory;
	/* Inside a remote command, the directory is the caller's, and the export policy protects it. */
	if (access("/.dsh/node", F_OK) == 0)
		return false;
	int descriptor = open_private_directory(&directory, PRIVATE_PERSISTENT, NULL, PRIVATE_CREATE);
	if (descriptor < 0)
		return false;
	close(descriptor);
	char path[sizeof history->path];
	snprintf(path, sizeof path, "%.64s/history", directory.path);
	return history_open_at(history, path, key, is_build);
}

static bool open_table_beside_socket(struct history *history, uint64_t key, bool is_build)
{
	struct outcome ignored;
	struct stat status;
	char socket_path[SOCKET_PATH_BYTES];
	if (!find_agent_socket(socket_path, &ignored))
		return false;
	/* Leave nothing behind if DSH_AGENT names some other file by mistake. */
	if (!is_build && lstat(socket_path, &status) == 0 && !S_ISSOCK(status.st_mode))
		return false;
	char path[sizeof history->path];
	snprintf(path, sizeof path, "%s.history", socket_path);
	return history_open_at(history, path, key, is_build);
}

bool history_open(struct history *history, uint64_t key, bool is_build)
{
	*history = (struct history){0};
	/* A separate agent has a separate history. */
	return (getenv_nonempty("DSH_AGENT") == NULL && open_persistent_table(history, key, is_build)) ||
	       open_table_beside_socket(history, key, is_build);
}
