/* Serves the flush socket. */
#include "output-flushes.h"

#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "command-registry.h"
#include "memory.h"

static bool watch_socket(struct output_flushes *flushes, int socket, struct redirected_command *command)
{
	return epoll_ctl(flushes->epoll, EPOLL_CTL_ADD, socket, &(struct epoll_event){EPOLLIN, {command}}) ==
	       0;
}

bool output_flushes_open(struct output_flushes *flushes)
{
	static const struct sockaddr_un address = {AF_UNIX, FLUSH_SOCKET_NAME};
	flushes->epoll = epoll_create1(EPOLL_CLOEXEC);
	flushes->listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	return bind(flushes->listener, (const void *)&address, sizeof address) == 0 &&
	       listen(flushes->listener, SOMAXCONN) == 0 && watch_socket(flushes, flushes->listener, NULL);
}

static void accept_command(struct output_flushes *flushes)
{
	struct redirected_command *command = allocate(1, sizeof *command);
	command->socket = accept4(flushes->listener, NULL, NULL, SOCK_CLOEXEC);
	/* The command must not run unprotected. The runner needs more descriptors, so it runs out of them first. */
	if (!watch_socket(flushes, command->socket, command))
		_exit(1);
}

static void receive_message(struct output_flushes *flushes, struct redirected_command *command)
{
	uint32_t value;
	if (recv(command->socket, &value, sizeof value, 0) != sizeof value) {
		map_remove(&flushes->commands, command->id);
		epoll_ctl(flushes->epoll, EPOLL_CTL_DEL, command->socket, NULL);
		close(command->socket);
		free(command);
	} else if (command->id == 0) {
		command->id = value;
		map_put(&flushes->commands, value, command);
	} else {
		command->has_lost_output = value != 0;
		if (++command->completed_flush < command->requested_flush)
			send(command->socket, "", 1, 0);
	}
}

void receive_flush_results(struct output_flushes *flushes)
{
	for (struct epoll_event event; epoll_wait(flushes->epoll, &event, 1, 0) > 0;)
		if (event.data.ptr == NULL)
			accept_command(flushes);
		else
			receive_message(flushes, event.data.ptr);
}

uint64_t request_flush(struct redirected_command *command)
{
	bool is_idle = command->requested_flush == command->completed_flush;
	if (is_idle)
		send(command->socket, "", 1, 0);
	/* A flush that is in progress may miss the latest output. */
	return command->requested_flush = command->completed_flush + (is_idle ? 1 : 2);
}
