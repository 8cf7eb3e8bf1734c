#include "agent-socket.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "descriptors.h"
#include "frame.h"
#include "private-directory.h"

enum { PLACE_NUMBERS = 3 };

/* The kernel would cut a path that is too long, and so use another socket. */
static bool set_path(char path[SOCKET_PATH_BYTES], const char *whole, struct outcome *outcome)
{
	size_t length = strlen(whole);
	if (length < SOCKET_PATH_BYTES) {
		memcpy(path, whole, length + 1);
		return true;
	}
	outcome_not_started(outcome, "the socket path %s has %zu bytes; at most %d are possible", whole,
	                    length, SOCKET_PATH_BYTES - 1);
	return false;
}

bool find_agent_socket(char path[SOCKET_PATH_BYTES], struct outcome *outcome)
{
	char whole[PATH_MAX + 32], directory[PATH_MAX];
	const char *named = getenv("DSH_AGENT");
	if (named != NULL && named[0] == '/')
		return set_path(path, named, outcome);
	if (named != NULL && named[0] != '\0') {
		/* The path must be absolute, because an agent that dsh starts runs in another directory. */
		if (getcwd(directory, sizeof directory) == NULL)
			directory[0] = '\0';
		snprintf(whole, sizeof whole, "%s/%.*s", directory, NAME_MAX, named);
		return set_path(path, whole, outcome);
	}
	struct own_directory own;
	int checked = open_own_directory(&own, OWN_RUNTIME, NULL, OWN_CREATE);
	if (checked < 0) {
		outcome_not_started(outcome, "%s", own.problem);
		return false;
	}
	close(checked);
	snprintf(whole, sizeof whole, "%s/agent-%d.sock", own.path, PROTOCOL_VERSION);
	return set_path(path, whole, outcome);
}

bool mark_agent_socket(char path[SOCKET_PATH_BYTES], const char *mark, struct outcome *outcome)
{
	char whole[2 * SOCKET_PATH_BYTES];
	snprintf(whole, sizeof whole, "%s-%s", path, mark);
	return set_path(path, whole, outcome);
}

/* The process's network, mounts and root directory, as numbers. */
static void place_of(const char *process, unsigned long place[PLACE_NUMBERS])
{
	static const char *const parts[PLACE_NUMBERS] = {"ns/net", "ns/mnt", "root"};
	char path[64];
	for (int i = 0; i < PLACE_NUMBERS; i += 1) {
		struct stat status;
		snprintf(path, sizeof path, "/proc/%s/%s", process, parts[i]);
		place[i] = stat(path, &status) == 0 ? status.st_ino : 0;
	}
}

void name_own_place(char mark[MARK_BYTES])
{
	unsigned long place[PLACE_NUMBERS];
	place_of("self", place);
	snprintf(mark, MARK_BYTES, "net%lu-%lu-%lu", place[0], place[1], place[2]);
}

/* It could not reach the same machines, or would see other files. */
static bool is_elsewhere(pid_t peer)
{
	char process[16];
	unsigned long own[PLACE_NUMBERS], other[PLACE_NUMBERS];
	snprintf(process, sizeof process, "%d", peer);
	place_of("self", own);
	place_of(process, other);
	/* A process of another container has number 0. */
	return peer == 0 || (other[0] != 0 && memcmp(own, other, sizeof own) != 0);
}

/* An agent of another user must not see the command and its environment. */
static enum agent_state judge_peer(int descriptor)
{
	struct ucred peer;
	socklen_t length = sizeof peer;
	if (getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &length) < 0)
		return AGENT_UNREACHABLE;
	errno = EADDRINUSE;
	if (peer.uid != getuid())
		return AGENT_UNREACHABLE;
	return is_elsewhere(peer.pid) ? AGENT_ELSEWHERE : AGENT_CONNECTED;
}

/* Call it after connect(2) has failed. */
static enum agent_state judge_error(const char *path)
{
	struct stat status;
	int error = errno;
	/* A regular file refuses connections just as a dead socket does, but must not be replaced. */
	if (error == ECONNREFUSED && lstat(path, &status) == 0 && !S_ISSOCK(status.st_mode)) {
		errno = ENOTSOCK;
		return AGENT_UNREACHABLE;
	}
	errno = error;
	if (error == ENOENT || error == ECONNREFUSED)
		return AGENT_ABSENT;
	return error == EAGAIN ? AGENT_BUSY : AGENT_UNREACHABLE;
}

enum agent_state connect_to_agent(const char *path, int *descriptor)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	strncpy(address.sun_path, path, sizeof address.sun_path - 1);
	*descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (*descriptor < 0)
		return AGENT_UNREACHABLE;
	bool is_connected = connect(*descriptor, (struct sockaddr *)&address, sizeof address) == 0;
	enum agent_state state = is_connected ? judge_peer(*descriptor) : judge_error(path);
	int error = errno;
	if (state != AGENT_CONNECTED)
		close_descriptor(descriptor);
	errno = error;
	return state;
}
