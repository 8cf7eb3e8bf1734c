#include "supervisor-socket.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>

enum { HEAD_BYTES = offsetof(struct lease_message, text) };

bool lease_open(int ends[2])
{
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
		return false;
	fcntl(ends[0], F_SETFL, O_NONBLOCK);
	return true;
}

bool lease_send(int lease, const struct lease_message *message)
{
	size_t length = HEAD_BYTES + message->text_length;
	ssize_t sent;
	do
		sent = send(lease, message, length, MSG_NOSIGNAL);
	while (sent < 0 && errno == EINTR);
	return sent >= 0;
}

enum lease_state lease_receive(int lease, struct lease_message *message)
{
	ssize_t length;
	do
		length = recv(lease, message, sizeof *message, MSG_DONTWAIT);
	/*
	 * ECONNRESET: the other end closed without reading all messages. The error comes once,
	 * before the messages that it had sent.
	 */
	while (length < 0 && (errno == EINTR || errno == ECONNRESET));
	if (length < 0 && errno == EAGAIN)
		return LEASE_SILENT;
	if (length < HEAD_BYTES || (size_t)length != HEAD_BYTES + message->text_length)
		return LEASE_GONE;
	return LEASE_MESSAGE;
}

bool lease_holds(int lease)
{
	int32_t word;
	ssize_t length = recv(lease, &word, sizeof word, MSG_DONTWAIT | MSG_PEEK);
	return length < 0 ? errno == EAGAIN : length > 0 && word == LEASE_SIGNAL;
}

/* Room for the descriptors of a command. */
union control {
	struct cmsghdr header;
	char bytes[CMSG_SPACE(STREAM_COUNT * sizeof(int))];
};

bool lease_hand_over(int lease, const uint8_t *start, size_t length, const int streams[STREAM_COUNT])
{
	struct lease_message head = {.word = LEASE_START};
	struct iovec parts[] = {{&head, HEAD_BYTES}, {(void *)(uintptr_t)start, length}};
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
	return sendmsg(lease, &message, MSG_NOSIGNAL) >= 0;
}

size_t lease_take_over(int lease, uint8_t start[HANDED_BYTES_MAX], int streams[STREAM_COUNT])
{
	struct lease_message head;
	struct iovec parts[] = {{&head, HEAD_BYTES}, {start, HANDED_BYTES_MAX}};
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
		length = recvmsg(lease, &message, MSG_CMSG_CLOEXEC);
		/* A signal for the last command came too late. */
	} while (length >= HEAD_BYTES && head.word == LEASE_SIGNAL);
	if (length <= HEAD_BYTES || head.word != LEASE_START)
		return 0;
	memset(streams, -1, STREAM_COUNT * sizeof(int));
	if (message.msg_controllen > 0)
		memcpy(streams, CMSG_DATA(&control.header), control.header.cmsg_len - CMSG_LEN(0));
	return (size_t)length - HEAD_BYTES;
}
