/*
 * Sends and receives messages over the supervisor socket (SOCK_SEQPACKET), and passes descriptors with
 * SCM_RIGHTS.
 */
#include "supervisor-socket.h"

#include <errno.h>
#include <sys/socket.h>

#include "descriptors.h"

enum { HEADER_BYTES = offsetof(struct supervisor_message, text) };

bool supervisor_socket_send(int socket, const struct supervisor_message *message)
{
	size_t length = HEADER_BYTES + message->text_length;
	return send(socket, message, length, MSG_NOSIGNAL) >= 0;
}

enum receive_result supervisor_socket_receive(int socket, struct supervisor_message *message)
{
	ssize_t length;
	do
		length = recv(socket, message, sizeof *message, MSG_DONTWAIT);
	/*
	 * ECONNRESET means that the peer closed its end without reading all messages. That error is reported
	 * once, ahead of any messages that the peer had sent, so call recv again to get those messages.
	 */
	while (length < 0 && errno == ECONNRESET);
	if (length < 0 && errno == EAGAIN)
		return RECEIVED_NOTHING;
	if (length < HEADER_BYTES || (size_t)length != HEADER_BYTES + message->text_length)
		return RECEIVED_EOF;
	return RECEIVED_MESSAGE;
}

bool may_start_command(int socket)
{
	int32_t type;
	ssize_t length = recv(socket, &type, sizeof type, MSG_DONTWAIT | MSG_PEEK);
	return length < 0 ? errno == EAGAIN : length > 0 && type == MESSAGE_SIGNAL;
}

bool supervisor_socket_send_command(int socket, const uint8_t *start_payload, size_t length,
                                    const int streams[COMMAND_ENDS_MAX])
{
	struct supervisor_message fixed_part = {.type = MESSAGE_START};
	struct iovec parts[] = {{&fixed_part, HEADER_BYTES}, {(void *)(uintptr_t)start_payload, length}};
	int sent[COMMAND_ENDS_MAX];
	size_t count = 0;
	for (int stream = 0; stream < COMMAND_ENDS_MAX; stream += 1)
		if (streams[stream] >= 0)
			sent[count++] = streams[stream];
	return send_descriptors(socket, parts, 2, sent, count);
}

size_t supervisor_socket_receive_command(int socket, uint8_t start_payload[MESSAGE_START_BYTES_MAX],
                                         int streams[COMMAND_ENDS_MAX])
{
	struct supervisor_message fixed_part;
	struct iovec parts[] = {{&fixed_part, HEADER_BYTES}, {start_payload, MESSAGE_START_BYTES_MAX}};
	ssize_t length;
	/* Skip signals that arrived too late for the previous command. */
	do
		length = receive_descriptors(socket, parts, 2, streams, COMMAND_ENDS_MAX, MSG_CMSG_CLOEXEC);
	while (length >= HEADER_BYTES && fixed_part.type == MESSAGE_SIGNAL);
	if (length <= HEADER_BYTES || fixed_part.type != MESSAGE_START)
		return 0;
	return (size_t)length - HEADER_BYTES;
}
