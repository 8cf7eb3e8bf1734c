/*
 * A Node-API addon, dsh-addon.node, with system calls that Node.js lacks. src/os/addon.ts describes the functions.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "descriptors.h"
#include "node-api.h"

/* The arguments of most functions: a descriptor, then optionally a message, and then optionally a number. */
struct arguments {
	int descriptor;
	struct iovec message;
	int number;
};

static struct arguments read_arguments(napi_env env, napi_callback_info call)
{
	napi_value values[3] = {0};
	struct arguments arguments = {.descriptor = -1};
	size_t count = 3;
	napi_get_cb_info(env, call, &count, values, NULL, NULL);
	napi_get_value_int32(env, values[0], &arguments.descriptor);

	bool has_message = false;
	napi_is_buffer(env, values[1], &has_message);
	if (has_message)
		napi_get_buffer_info(env, values[1], &arguments.message.iov_base, &arguments.message.iov_len);
	napi_get_value_int32(env, values[has_message ? 2 : 1], &arguments.number);
	return arguments;
}

static napi_value to_result(napi_env env, int64_t number)
{
	napi_value result = NULL;
	if (number >= 0)
		napi_create_int64(env, number, &result);
	return result;
}

static napi_value create_pair(napi_env env, const int numbers[2])
{
	napi_value pair = NULL;
	napi_create_array(env, &pair);
	for (uint32_t i = 0; i < 2; i += 1)
		napi_set_element(env, pair, i, to_result(env, numbers[i]));
	return pair;
}

static napi_value create_socket_pair(napi_env env, napi_callback_info call)
{
	(void)call;
	int ends[2];
	return socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0 ? NULL
	                                                                       : create_pair(env, ends);
}

static napi_value create_shared_memory(napi_env env, napi_callback_info call)
{
	(void)call;
	int memory = memfd_create("dsh-shared", MFD_CLOEXEC | MFD_ALLOW_SEALING);
	if (fcntl(memory, F_ADD_SEALS, F_SEAL_SHRINK) < 0)
		close_descriptor(&memory);
	return to_result(env, memory);
}

static napi_value create_inotify(napi_env env, napi_callback_info call)
{
	(void)call;
	return to_result(env, inotify_init1(IN_CLOEXEC | IN_NONBLOCK));
}

static napi_value create_eventfd(napi_env env, napi_callback_info call)
{
	(void)call;
	return to_result(env, eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
}

static napi_value receive_descriptor(napi_env env, napi_callback_info call)
{
	struct arguments given = read_arguments(env, call);
	int descriptor, flags = given.number | MSG_DONTWAIT | MSG_CMSG_CLOEXEC;
	ssize_t length = receive_descriptors(given.descriptor, &given.message, 1, &descriptor, 1, flags);
	return length <= 0 || descriptor < 0 ? NULL : create_pair(env, (int[]){descriptor, (int)length});
}

static napi_value send_descriptor(napi_env env, napi_callback_info call)
{
	struct arguments given = read_arguments(env, call);
	return to_result(env,
	                 send_descriptors(given.descriptor, &given.message, 1, &given.number, 1) ? 1 : -1);
}

static napi_value accept_connection(napi_env env, napi_callback_info call)
{
	int listener = read_arguments(env, call).descriptor;
	fcntl(listener, F_SETOWN, getpid());
	fcntl(listener, F_SETFL, O_NONBLOCK | O_ASYNC);
	return to_result(env, accept4(listener, NULL, NULL, SOCK_CLOEXEC));
}

static napi_value shut_down(napi_env env, napi_callback_info call)
{
	return to_result(env, shutdown(read_arguments(env, call).descriptor, SHUT_RDWR));
}

static bool read_peer(napi_env env, napi_callback_info call, struct ucred *peer)
{
	socklen_t length = sizeof *peer;
	return getsockopt(read_arguments(env, call).descriptor, SOL_SOCKET, SO_PEERCRED, peer, &length) == 0;
}

static napi_value get_peer_uid(napi_env env, napi_callback_info call)
{
	struct ucred peer;
	return read_peer(env, call, &peer) ? to_result(env, peer.uid) : NULL;
}

static napi_value get_peer_pid(napi_env env, napi_callback_info call)
{
	struct ucred peer;
	return read_peer(env, call, &peer) && peer.pid > 0 ? to_result(env, peer.pid) : NULL;
}

static napi_value get_peer_path(napi_env env, napi_callback_info call)
{
	int socket = read_arguments(env, call).descriptor;
	struct sockaddr_un peer = {0};
	socklen_t length = sizeof peer;
	if (getpeername(socket, (void *)&peer, &length) < 0 || peer.sun_path[0] == '\0')
		return NULL;
	napi_value path = NULL;
	napi_create_string_utf8(env, peer.sun_path, strnlen(peer.sun_path, sizeof peer.sun_path), &path);
	return path;
}

static napi_value lock_file(napi_env env, napi_callback_info call)
{
	struct arguments given = read_arguments(env, call);
	while (flock(given.descriptor, given.number) < 0) {
		if (errno != EINTR)
			return to_result(env, errno);
	}
	return to_result(env, 0);
}

static napi_value sync_filesystem(napi_env env, napi_callback_info call)
{
	int descriptor = read_arguments(env, call).descriptor;
	/* In a remote command, the syscall broker makes this call interruptible. */
	while (syncfs(descriptor) < 0) {
		if (errno != EINTR)
			return to_result(env, errno);
	}
	return to_result(env, 0);
}

static napi_value set_modification_time(napi_env env, napi_callback_info call)
{
	napi_value values[3] = {0};
	size_t count = 3;
	napi_get_cb_info(env, call, &count, values, NULL, NULL);

	void *path = NULL;
	int64_t seconds = 0;
	int32_t nanoseconds = 0;
	napi_get_buffer_info(env, values[0], &path, NULL);
	napi_get_value_int64(env, values[1], &seconds);
	napi_get_value_int32(env, values[2], &nanoseconds);

	struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}, {.tv_sec = seconds, .tv_nsec = nanoseconds}};
	while (utimensat(AT_FDCWD, path, times, AT_SYMLINK_NOFOLLOW) < 0) {
		if (errno != EINTR)
			return to_result(env, errno);
	}
	return to_result(env, 0);
}

static void export_function(napi_env env, napi_value exports, const char *name, napi_callback callback)
{
	napi_value function = NULL;
	napi_create_function(env, NULL, 0, callback, NULL, &function);
	napi_set_named_property(env, exports, name, function);
}

__attribute__((visibility("default"))) napi_value napi_register_module_v1(napi_env env, napi_value exports)
{
	export_function(env, exports, "createSocketPair", create_socket_pair);
	export_function(env, exports, "createSharedMemory", create_shared_memory);
	export_function(env, exports, "createInotify", create_inotify);
	export_function(env, exports, "createEventfd", create_eventfd);
	export_function(env, exports, "receiveDescriptor", receive_descriptor);
	export_function(env, exports, "sendDescriptor", send_descriptor);
	export_function(env, exports, "accept", accept_connection);
	export_function(env, exports, "shutDown", shut_down);
	export_function(env, exports, "getPeerUid", get_peer_uid);
	export_function(env, exports, "getPeerPid", get_peer_pid);
	export_function(env, exports, "getPeerPath", get_peer_path);
	export_function(env, exports, "flock", lock_file);
	export_function(env, exports, "syncfs", sync_filesystem);
	export_function(env, exports, "setModificationTime", set_modification_time);
	return exports;
}
