/* Keeps the runtime history in the user's persistent directory, or else beside the agent's socket. */
#include "history-location.h"

#include <stdio.h>
#include <unistd.h>

#include "options/option-values.h"
#include "private-directory.h"
#include "agent/agent-socket.h"

static bool open_persistent_table(struct history *history, uint64_t key, bool is_signature)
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
	return history_open_at(history, path, key, is_signature);
}

static bool open_table_beside_socket(struct history *history, uint64_t key, bool is_signature)
{
	struct outcome ignored;
	char socket_path[SOCKET_PATH_BYTES];
	if (!find_agent_socket(socket_path, &ignored))
		return false;
	char path[sizeof history->path];
	snprintf(path, sizeof path, "%s.history", socket_path);
	return history_open_at(history, path, key, is_signature);
}

bool history_open(struct history *history, uint64_t key, bool is_signature)
{
	*history = (struct history){0};
	/* A separate agent has a separate history. */
	return (getenv_nonempty("DSH_AGENT") == NULL && open_persistent_table(history, key, is_signature)) ||
	       open_table_beside_socket(history, key, is_signature);
}
