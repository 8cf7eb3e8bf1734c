/*
 * Sends and receives messages over the supervisor socket (SOCK_SEQPACKET), and passes descriptors with
 * SCM_RIGHTS.
 */
#include "supervisor-socket.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>

enum { HEADER_BYTES = offsetof(struct supervisor_message, text) };

bool supervisor_socket_open(int ends[2])
{
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
		return false;
	fcntl(ends[0], F_SETFL, O_NONBLOCK);
	return true;
}

bool supervisor_socket_send(int socket, const struct supervisor_message *message)
{
	size_t length = HEADER_BYTES + message->text_length;
	ssize_t sent;
	do
		sent = send(socket, message, length, MSG_NOSIGNAL);
	while (sent < 0 && errno == EINTR);
	return sent >= 0;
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
	while (length < 0 && (errno == EINTR || errno == ECONNRESET));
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

/* Ancillary data with space for a command's descriptors. */
union control {
	struct cmsghdr header;
	char bytes[CMSG_SPACE(STREAM_COUNT * sizeof(int))];
};

bool supervisor_socket_send_command(int socket, const uint8_t *start_payload, size_t length,
                                    const int streams[STREAM_COUNT])
{
	struct supervisor_message fixed_part = {.type = MESSAGE_START};
	struct iovec parts[] = {{&fixed_part, HEADER_BYTES}, {(void *)(uintptr_t)start_payload, length}};
	union control control = {0};
	struct msghdr message = {.msg_iov = parts, .msg_iovlen = 2};
	size_t count = 0;
	int *sent = (int *)(void *)CMSG_DATA(&control.header);
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		if (streams[stream] >= 0)
			sent[count++] = streams[stream];
	if (count > 0) {
		control.header = (struct cmsghdr){
			.cmsg_level = SOL_SOCKET,
			.cmsg_type = SCM_RIGHTS,
			.cmsg_len = CMSG_LEN(count * sizeof(int)),
		};
		message.msg_control = &control;
		message.msg_controllen = CMSG_SPACE(count * sizeof(int));
	}
	return sendmsg(socket, &message, MSG_NOSIGNAL) >= 0;
}

size_t supervisor_socket_receive_command(int socket, uint8_t start_payload[MESSAGE_START_BYTES_MAX],
                                         int streams[STREAM_COUNT])
{
	struct supervisor_message fixed_part;
	struct iovec parts[] = {{&fixed_part, HEADER_BYTES}, {start_payload, MESSAGE_START_BYTES_MAX}};
	union control control;
	struct msghdr message;
	ssize_t length;
	do {
		message = (struct msghdr){
			.msg_iov = parts,
			.msg_iovlen = 2,
			.msg_control = &control,
			.msg_controllen = sizeof control,
		};
		length = recvmsg(socket, &message, MSG_CMSG_CLOEXEC);
		/* Skip signals that arrived too late for the previous command. */
	} while (length >= HEADER_BYTES && fixed_part.type == MESSAGE_SIGNAL);
	if (length <= HEADER_BYTES || fixed_part.type != MESSAGE_START)
		return 0;
	memset(streams, -1, STREAM_COUNT * sizeof(int));
	if (message.msg_controllen > 0)
		memcpy(streams, CMSG_DATA(&control.header), control.header.cmsg_len - CMSG_LEN(0));
	return (size_t)length - HEADER_BYTES;
}
