/*
 * A Node-API addon, dsh-addon.node, with the two system calls that the agent needs to receive descriptors
 * (src/agent/sockets/bound-socket.ts). By itself, Node.js receives them only from another Node.js process.
 */
#include <sys/socket.h>

#include "descriptors.h"
#include "node-api.h"

static napi_value create_pair(napi_env env, const int numbers[2])
{
	napi_value pair = NULL, element = NULL;
	napi_create_array(env, &pair);
	for (uint32_t i = 0; i < 2; i += 1) {
		napi_create_int32(env, numbers[i], &element);
		napi_set_element(env, pair, i, element);
	}
	return pair;
}

static napi_value create_socket_pair(napi_env env, napi_callback_info call)
{
	(void)call;
	int ends[2];
	return socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0 ? NULL
	                                                                       : create_pair(env, ends);
}

static napi_value receive_descriptor(napi_env env, napi_callback_info call)
{
	napi_value arguments[2];
	int socket, descriptor;
	struct iovec message;
	if (napi_get_cb_info(env, call, &(size_t){2}, arguments, NULL, NULL) != 0 ||
	    napi_get_value_int32(env, arguments[0], &socket) != 0 ||
	    napi_get_buffer_info(env, arguments[1], &message.iov_base, &message.iov_len) != 0)
		return NULL;
	ssize_t length =
		receive_descriptors(socket, &message, 1, &descriptor, 1, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
	return length <= 0 || descriptor < 0 ? NULL : create_pair(env, (int[]){descriptor, (int)length});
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
	export_function(env, exports, "receiveDescriptor", receive_descriptor);
	return exports;
}
