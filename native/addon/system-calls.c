/*
 * A Node-API addon, dsh-addon.node, with the system calls that the agent needs to pass descriptors. By itself,
 * Node.js exchanges them only with another Node.js process. src/agent/sockets/addon.ts describes the functions.
 */
#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "descriptors.h"
#include "node-api.h"

/* Every function takes a socket, and optionally a message and a number. */
struct arguments {
	int socket;
	struct iovec message;
	int number;
};

static struct arguments read_arguments(napi_env env, napi_callback_info call)
{
	napi_value values[3] = {0};
	struct arguments arguments = {.socket = -1};
	size_t count = 3;
	napi_get_cb_info(env, call, &count, values, NULL, NULL);
	napi_get_value_int32(env, values[0], &arguments.socket);
	if (count > 1)
		napi_get_buffer_info(env, values[1], &arguments.message.iov_base, &arguments.message.iov_len);
	napi_get_value_int32(env, values[2], &arguments.number);
	return arguments;
}

static napi_value to_result(napi_env env, int number)
{
	napi_value result = NULL;
	if (number >= 0)
		napi_create_int32(env, number, &result);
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

static napi_value create_shared_hashes(napi_env env, napi_callback_info call)
{
	(void)call;
	int table = memfd_create("dsh-hashes", MFD_CLOEXEC | MFD_ALLOW_SEALING);
	int inotify = fcntl(table, F_ADD_SEALS, F_SEAL_SHRINK) < 0 ? -1 : inotify_init1(IN_CLOEXEC);
	if (inotify >= 0)
		return create_pair(env, (int[]){table, inotify});
	close_descriptor(&table);
	return NULL;
}

static napi_value receive_descriptor(napi_env env, napi_callback_info call)
{
	struct arguments given = read_arguments(env, call);
	int descriptor, flags = given.number | MSG_DONTWAIT | MSG_CMSG_CLOEXEC;
	ssize_t length = receive_descriptors(given.socket, &given.message, 1, &descriptor, 1, flags);
	return length <= 0 || descriptor < 0 ? NULL : create_pair(env, (int[]){descriptor, (int)length});
}

static napi_value send_descriptor(napi_env env, napi_callback_info call)
{
	struct arguments given = read_arguments(env, call);
	return to_result(env, send_descriptors(given.socket, &given.message, 1, &given.number, 1) ? 1 : -1);
}

static napi_value accept_connection(napi_env env, napi_callback_info call)
{
	int listener = read_arguments(env, call).socket;
	fcntl(listener, F_SETOWN, getpid());
	fcntl(listener, F_SETFL, O_NONBLOCK | O_ASYNC);
	return to_result(env, accept4(listener, NULL, NULL, SOCK_CLOEXEC));
}

static napi_value shut_down(napi_env env, napi_callback_info call)
{
	return to_result(env, shutdown(read_arguments(env, call).socket, SHUT_RDWR));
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
	export_function(env, exports, "createSharedHashes", create_shared_hashes);
	export_function(env, exports, "receiveDescriptor", receive_descriptor);
	export_function(env, exports, "sendDescriptor", send_descriptor);
	export_function(env, exports, "accept", accept_connection);
	export_function(env, exports, "shutDown", shut_down);
	return exports;
}
