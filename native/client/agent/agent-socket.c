/* Builds the path of the agent's socket, and verifies the process that listens on it. */
#include "agent-socket.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "constants.generated.h"
#include "credentials.h"
#include "descriptors.h"
#include "private-directory.h"

enum { NAMESPACE_ID_COUNT = 3 };

/*
 * Copies `full_path` to `path`. Rejects a path that is too long, because a truncated path would name a
 * different socket.
 */
static bool copy_socket_path(char path[SOCKET_PATH_BYTES], const char *full_path, struct outcome *outcome)
{
	size_t length = strlen(full_path);
	if (length < SOCKET_PATH_BYTES) {
		memcpy(path, full_path, length + 1);
		return true;
	}
	outcome_not_started(outcome, "the socket path %s has %zu bytes; at most %d are possible", full_path,
	                    length, SOCKET_PATH_BYTES - 1);
	return false;
}

bool find_agent_socket(char path[SOCKET_PATH_BYTES], struct outcome *outcome)
{
	char full_path[PATH_MAX + NAME_MAX + 1], directory[PATH_MAX];
	const char *configured_path = getenv("DSH_AGENT");
	if (configured_path != NULL && configured_path[0] == '/')
		return copy_socket_path(path, configured_path, outcome);
	if (configured_path != NULL && configured_path[0] != '\0') {
		/* Make the path absolute, because an agent that dsh starts runs in another directory. */
		if (getcwd(directory, sizeof directory) == NULL)
			directory[0] = '\0';
		snprintf(full_path, sizeof full_path, "%s/%.*s", directory, NAME_MAX, configured_path);
		return copy_socket_path(path, full_path, outcome);
	}
	struct private_directory runtime_directory;
	int descriptor = open_private_directory(&runtime_directory, PRIVATE_RUNTIME, NULL, PRIVATE_CREATE);
	if (descriptor < 0) {
		outcome_not_started(outcome, "%s", runtime_directory.problem);
		return false;
	}
	close(descriptor);
	snprintf(full_path, sizeof full_path, "%s/" AGENT_SOCKET_NAME, runtime_directory.path);
	return copy_socket_path(path, full_path, outcome);
}

bool append_socket_suffix(char path[SOCKET_PATH_BYTES], const char *suffix, struct outcome *outcome)
{
	char full_path[2 * SOCKET_PATH_BYTES];
	snprintf(full_path, sizeof full_path, "%s-%s", path, suffix);
	return copy_socket_path(path, full_path, outcome);
}

/*
 * Reads the inode numbers of a process's network namespace, mount namespace and root directory. `process` is
 * the name of its directory in /proc: a pid or "self".
 */
static void read_namespace_ids(const char *process, unsigned long ids[NAMESPACE_ID_COUNT])
{
	static const char *const parts[NAMESPACE_ID_COUNT] = {"ns/net", "ns/mnt", "root"};
	char path[64];
	for (int i = 0; i < NAMESPACE_ID_COUNT; i += 1) {
		struct stat status;
		snprintf(path, sizeof path, "/proc/%s/%s", process, parts[i]);
		ids[i] = stat(path, &status) == 0 ? status.st_ino : 0;
	}
}

void format_namespace_suffix(char suffix[SOCKET_SUFFIX_BYTES])
{
	unsigned long ids[NAMESPACE_ID_COUNT];
	read_namespace_ids("self", ids);
	snprintf(suffix, SOCKET_SUFFIX_BYTES, "net%lu-%lu-%lu", ids[0], ids[1], ids[2]);
}

/*
 * Returns whether the peer has a different network namespace, mount namespace or root directory. If so, it
 * might reach different hosts or see different files than this process does.
 */
static bool is_in_other_namespace(pid_t peer)
{
	char process[16];
	unsigned long self_ids[NAMESPACE_ID_COUNT], peer_ids[NAMESPACE_ID_COUNT];
	snprintf(process, sizeof process, "%d", peer);
	read_namespace_ids("self", self_ids);
	read_namespace_ids(process, peer_ids);
	/* The pid of a process in another PID namespace is reported as 0. */
	return peer == 0 || (peer_ids[0] != 0 && memcmp(self_ids, peer_ids, sizeof self_ids) != 0);
}

/* Checks the peer's credentials. Another user's agent must not see the command and its environment. */
static enum agent_connect_result check_peer(int descriptor)
{
	struct ucred peer;
	socklen_t length = sizeof peer;
	if (getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &length) < 0)
		return AGENT_UNREACHABLE;
	errno = EADDRINUSE;
	if (peer.uid != getuid())
		return AGENT_UNREACHABLE;
	if (is_in_other_namespace(peer.pid))
		return AGENT_IN_OTHER_NAMESPACE;
	return has_other_credentials(descriptor, &peer) ? AGENT_HAS_OTHER_CREDENTIALS : AGENT_CONNECTED;
}

/* Classifies the errno of a failed connect(2). */
static enum agent_connect_result classify_connect_error(const char *path)
{
	struct stat status;
	int error = errno;
	/* A regular file refuses connections just as a stale socket does, but must not be replaced. */
	if (error == ECONNREFUSED && lstat(path, &status) == 0 && !S_ISSOCK(status.st_mode)) {
		errno = ENOTSOCK;
		return AGENT_UNREACHABLE;
	}
	errno = error;
	if (error == ENOENT || error == ECONNREFUSED)
		return AGENT_ABSENT;
	return error == EAGAIN ? AGENT_BUSY : AGENT_UNREACHABLE;
}

enum agent_connect_result connect_to_agent(const char *path, int *descriptor)
{
	*descriptor = connect_unix_socket(path, SOCK_STREAM | SOCK_NONBLOCK);
	enum agent_connect_result result =
		*descriptor >= 0 ? check_peer(*descriptor) : classify_connect_error(path);
	if (result != AGENT_CONNECTED)
		close_descriptor(descriptor);
	return result;
}
