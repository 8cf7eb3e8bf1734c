/* Queues, sends and receives frames, and maintains the watch list (the descriptors to pass to poll(2)). */
#include "link.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "descriptors.h"
#include "memory.h"

enum {
	/*
	 * The length of the send queue above which the link accepts no more stream data. At 100 Mbit/s, a frame
	 * queued behind this many bytes reaches the agent within 20 ms.
	 */
	CONGESTED_BYTES = 256 * 1024,
	FULL_BYTES = 1024 * 1024,
	READ_BYTES = DATA_BYTES_MAX,
	INITIAL_WATCH_CAPACITY = 64,
};

void link_send(struct link *link, uint32_t job, uint8_t type, const void *payload, size_t length)
{
	uint8_t *at = buffer_reserve(&link->queued, FRAME_HEADER_BYTES + length);
	frame_write_header(at, job, type, length);
	buffer_commit(&link->queued, FRAME_HEADER_BYTES);
	buffer_append(&link->queued, payload, length);
}

void link_send_byte(struct link *link, uint32_t job, uint8_t type, uint8_t value)
{
	link_send(link, job, type, &value, 1);
}

void link_send_hello(struct link *link)
{
	uint8_t payload[HELLO_FRAME_BYTES];
	encode_hello_frame(payload, (struct hello_frame){.version = PROTOCOL_VERSION});
	link_send(link, 0, FRAME_HELLO, payload, sizeof payload);
}

void link_send_credit(struct link *link, uint32_t job, uint8_t stream, size_t bytes)
{
	uint8_t payload[CREDIT_FRAME_BYTES];
	encode_credit_frame(payload, (struct credit_frame){stream, (uint32_t)bytes});
	link_send(link, job, FRAME_CREDIT, payload, sizeof payload);
}

void link_send_failure(struct link *link, uint32_t job, uint8_t reason, const char *message)
{
	size_t length = strnlen(message, MESSAGE_BYTES_MAX);
	uint8_t payload[1 + MESSAGE_BYTES_MAX] = {reason};
	memcpy(payload + 1, message, length);
	link_send(link, job, FRAME_FAILED, payload, 1 + length);
}

bool link_is_congested(const struct link *link)
{
	return buffer_length(&link->queued) > CONGESTED_BYTES;
}

bool link_is_full(const struct link *link)
{
	return buffer_length(&link->queued) > FULL_BYTES;
}

enum link_state link_flush(struct link *link)
{
	while (buffer_length(&link->queued) > 0) {
		ssize_t length =
			write(link->output, buffer_front(&link->queued), buffer_length(&link->queued));
		if (length >= 0)
			buffer_consume(&link->queued, (size_t)length);
		else if (errno == EAGAIN)
			return LINK_OPEN;
		else if (errno != EINTR)
			return LINK_CLOSED;
	}
	return LINK_OPEN;
}

enum link_state link_receive(struct link *link, int *descriptor)
{
	struct iovec space = {buffer_reserve(&link->received, READ_BYTES), READ_BYTES};
	ssize_t length = descriptor == NULL ? read(link->input, space.iov_base, space.iov_len)
	                                    : receive_descriptors(link->input, &space, 1, descriptor, 1,
	                                                          MSG_CMSG_CLOEXEC);
	if (length < 0)
		return errno == EAGAIN || errno == EINTR ? LINK_OPEN : LINK_CLOSED;
	buffer_commit(&link->received, (size_t)length);
	return length > 0 ? LINK_OPEN : LINK_CLOSED;
}

enum frame_read_result link_peek_frame(const struct link *link, struct frame *frame)
{
	return frame_read(buffer_front(&link->received), buffer_length(&link->received), frame);
}

void link_consume_frame(struct link *link, const struct frame *frame)
{
	buffer_consume(&link->received, FRAME_HEADER_BYTES + frame->length);
}

int watch_add(struct watch_list *list, int descriptor, short events)
{
	if (list->count == list->capacity) {
		list->capacity = list->capacity > 0 ? list->capacity * 2 : INITIAL_WATCH_CAPACITY;
		list->entries = reallocate(list->entries, list->capacity, sizeof list->entries[0]);
	}
	list->entries[list->count] = (struct pollfd){.fd = descriptor, .events = events};
	list->count += 1;
	return (int)list->count - 1;
}

bool watch_is_ready(const struct watch_list *list, int index)
{
	return index >= 0 && list->entries[index].revents != 0;
}
