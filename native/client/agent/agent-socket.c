/* Builds the path of the agent's socket, and verifies the process that listens on it. */
#include "agent-socket.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "constants.generated.h"
#include "credentials.h"
#include "descriptors.h"
#include "kernel-abi.h"
#include "private-directory.h"

/* What decides which hosts a process reaches, and which files it sees. The first three are inode numbers. */
struct namespace_ids {
	unsigned long network, mounts, root;
	/* The mount ID of the root directory, or before Linux 5.8, its device. */
	unsigned long root_mount;
};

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
 * Reads the IDs of a process's namespaces and root directory. `process` is the name of a directory in /proc:
 * a pid or "self". Returns false if that is unreadable.
 */
static bool read_namespace_ids(const char *process, struct namespace_ids *ids)
{
	static const char *const parts[] = {"ns/net", "ns/mnt", "root"};
	struct statx status[3];
	for (size_t i = 0; i < 3; i += 1) {
		char path[64];
		snprintf(path, sizeof path, "/proc/%s/%s", process, parts[i]);
		if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_INO | STATX_MNT_ID, &status[i]) < 0)
			return false;
	}
	const struct statx *root = &status[2];
	uint64_t mount = mount_id_of(root) != 0 ? mount_id_of(root)
	                                        : makedev(root->stx_dev_major, root->stx_dev_minor);
	*ids = (struct namespace_ids){status[0].stx_ino, status[1].stx_ino, root->stx_ino, mount};
	return true;
}

static void format_namespace_ids(const struct namespace_ids *ids, char suffix[SOCKET_SUFFIX_BYTES])
{
	snprintf(suffix, SOCKET_SUFFIX_BYTES, "net%lx-%lx-%lx-%lx", ids->network, ids->mounts, ids->root,
	         ids->root_mount);
}

void format_namespace_suffix(char suffix[SOCKET_SUFFIX_BYTES])
{
	struct namespace_ids ids = {0};
	read_namespace_ids("self", &ids);
	format_namespace_ids(&ids, suffix);
}

enum comparison { SAME, DIFFERENT, UNKNOWN };

/*
 * Compares the namespaces of the agent at `path` with those of this process. A sandbox may not read them. But the
 * kernel reuses no ID while an agent holds it, so a socket that is named after the IDs is proof too.
 */
static enum comparison compare_namespaces(const struct namespace_ids *own, const char *path, pid_t peer)
{
	char process[16], suffix[SOCKET_SUFFIX_BYTES];
	struct namespace_ids theirs;
	/* The pid of a process in another PID namespace is reported as 0. */
	if (peer == 0)
		return DIFFERENT;
	format_namespace_ids(own, suffix);
	const char *found = strstr(path, suffix);
	if (found != NULL && strchr("-", found[strlen(suffix)]) != NULL)
		return SAME;
	snprintf(process, sizeof process, "%d", peer);
	if (!read_namespace_ids(process, &theirs))
		return UNKNOWN;
	return memcmp(own, &theirs, sizeof theirs) == 0 ? SAME : DIFFERENT;
}

/* Checks the peer's credentials. Another user's agent must not see the command and its environment. */
static enum agent_connect_result check_peer(int descriptor, const char *path)
{
	struct ucred peer;
	struct namespace_ids own;
	socklen_t length = sizeof peer;
	if (getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &length) < 0)
		return AGENT_UNREACHABLE;
	errno = EADDRINUSE;
	if (peer.uid != getuid())
		return AGENT_UNREACHABLE;
	if (!read_namespace_ids("self", &own))
		return AGENT_UNVERIFIABLE;
	enum comparison namespaces = compare_namespaces(&own, path, peer.pid);
	/* Other credentials are enough to make the namespaces unreadable. */
	if (namespaces != DIFFERENT && has_other_credentials(descriptor, &peer))
		return AGENT_HAS_OTHER_CREDENTIALS;
	return namespaces == SAME ? AGENT_CONNECTED : AGENT_IN_OTHER_NAMESPACE;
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

/*
 * Returns whether the agent at `path` belongs to an earlier installation. An agent sets the mtime of its
 * socket to the time at which its version was installed (src/agent/agent.ts).
 */
static bool is_outdated(const char *path, int64_t installed_ms)
{
	struct stat status;
	if (stat(path, &status) < 0)
		return false;
	/* Some filesystems store only whole seconds. */
	int64_t fraction_ms = status.st_mtim.tv_nsec == 0 ? 999 : status.st_mtim.tv_nsec / 1000000;
	return (int64_t)status.st_mtim.tv_sec * 1000 + fraction_ms < installed_ms;
}

enum agent_connect_result connect_to_agent(const char *path, int64_t installed_ms, int *descriptor)
{
	/* This comes first, because a newer agent may take over the path at any time. */
	bool needs_replacement = is_outdated(path, installed_ms);
	*descriptor = connect_unix_socket(path, SOCK_STREAM | SOCK_NONBLOCK);
	enum agent_connect_result result =
		*descriptor >= 0 ? check_peer(*descriptor, path) : classify_connect_error(path);
	if (result == AGENT_CONNECTED && needs_replacement)
		result = AGENT_ABSENT;
	if (result != AGENT_CONNECTED)
		close_descriptor(descriptor);
	return result;
}
