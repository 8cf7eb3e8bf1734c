/* Connects a command to a Unix socket of the caller, unless the socket's server is on this node. */
#include "connect-unix.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/calls/file-calls.h"
#include "connections.h"
#include "descriptors.h"
#include "mount-kind.h"
#include "node-sockets.h"
#include "servers.h"
#include "socket-probe.h"

/*
 * The start of the temporary listeners' paths, relative to /proc. They are in the hidden root, which is the
 * working directory of the main thread, and which no other user can reach.
 */
static const char relay_prefix[] = "self/cwd/relay-";

/* Connects the command's socket, and returns the other end. Returns -1 and sets errno on failure. */
static int connect_to_relay(int command_socket, uint32_t id)
{
	union address address = {.local.sun_family = AF_UNIX};
	snprintf(address.local.sun_path, sizeof address.local.sun_path, "%s%u", relay_prefix, id);
	int listener = socket(AF_UNIX, SOCK_STREAM, 0), relay = -1;
	if (listener >= 0 && bind(listener, &address.any, sizeof address.local) == 0) {
		if (listen(listener, 1) == 0 &&
		    connect(command_socket, &address.any, sizeof address.local) == 0)
			relay = accept(listener, NULL, NULL);
		unlink(address.local.sun_path);
	}
	close_descriptor(&listener);
	return relay;
}

static int connect_to_caller(const struct call *call, int socket, const struct endpoint *endpoint)
{
	struct socket_request request;
	int relay = -1, result = request_connection(&request, call, endpoint);
	if (result != 0)
		return result;
	result = await_result_interruptibly(&request, call);
	if (result == 0 && (relay = connect_to_relay(socket, request.id)) < 0)
		result = errno;
	attach_connection(request.id, relay);
	return result;
}

static int connect_to_file(const struct call *call, int socket, const struct named_file *file,
                           struct endpoint *endpoint)
{
	bool is_runtime = is_runtime_path(endpoint->path);
	if (!S_ISSOCK(file->status.st_mode) || has_unix_server(&file->status))
		return report_connection(call);
	bool is_bound = probe_socket_file(get_file_address(file->descriptor).local.sun_path) == 0;
	/* The node's services are in /run. A command's own datagram socket may be too, but never calls listen(2). */
	if (is_bound && (!is_runtime || endpoint->flags & ENDPOINT_NOT_STREAM))
		return LEAVE_TO_KERNEL;
	bool is_forwarded = read_mount_kind(call, file->status.st_dev) == MOUNT_FORWARDED;
	/* If the path may mean another file for the caller, the agent must compare the two. */
	if (!is_runtime && (file->is_sandboxed || !is_forwarded))
		endpoint->inode = (uint32_t)file->status.st_ino;
	int result = connect_to_caller(call, socket, endpoint);
	if (result != ENOENT || is_bound)
		return result;
	if (file->is_sandboxed && is_forwarded)
		return refuse_call(call,
		                   "cannot forward a Unix socket that a sandbox has mounted at another path");
	return is_runtime || endpoint->inode != 0 ? ECONNREFUSED : ENOENT;
}

static int connect_socket(const struct call *call, int socket, struct named_file *file)
{
	union address peer = {.storage = {0}};
	bool is_stream = get_socket_option(socket, SOL_SOCKET, SO_TYPE) == SOCK_STREAM;
	struct endpoint endpoint = {.flags = is_stream ? ENDPOINT_UNIX : ENDPOINT_UNIX | ENDPOINT_NOT_STREAM};
	if (get_socket_option(socket, SOL_SOCKET, SO_DOMAIN) != AF_UNIX)
		return LEAVE_TO_KERNEL;
	/* After a signal, the kernel may restart a call that the broker has completed. */
	if (is_stream && getpeername(socket, &peer.any, &(socklen_t){sizeof peer}) == 0)
		return strncmp(peer.local.sun_path, relay_prefix, sizeof relay_prefix - 1) == 0
		               ? 0
		               : LEAVE_TO_KERNEL;
	if (!open_named_file(call, call->address.local.sun_path, file, endpoint.path))
		return fail_inspection(call);
	if (is_node_path(endpoint.path))
		return LEAVE_TO_KERNEL;
	if (file->descriptor >= 0)
		return connect_to_file(call, socket, file, &endpoint);
	/* The path may lead into the caller's /run. But what a sandbox hides must stay hidden. */
	return file->is_sandboxed ? LEAVE_TO_KERNEL : connect_to_caller(call, socket, &endpoint);
}

int connect_unix(const struct call *call)
{
	struct named_file file = {.descriptor = -1};
	set_attempt_in_progress(call, true);
	int socket = duplicate_descriptor(call);
	int result = socket < 0 ? fail_inspection(call) : connect_socket(call, socket, &file);
	close_descriptor(&socket);
	close_descriptor(&file.descriptor);
	set_attempt_in_progress(call, false);
	return result;
}
