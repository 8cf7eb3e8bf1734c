/* Moves records in and out of pipes, for both ends of a relay. */
#include "pipe-protocol.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "clock.h"

enum { WINDOW_MIN = 16 * 1024, EAGER_RELAYS_MAX = 16 };

/* A pipe with room for one buffer. splice(2) into it reveals where the source's buffers end. */
static int scratch[2] = {-1, -1};

size_t get_pipe_credit(const struct pipe_window *window)
{
	uint64_t end = window->acknowledged + MIN(WINDOW_MIN + window->acknowledged / 4, PIPE_WINDOW_MAX);
	return end > window->sent ? end - window->sent : 0;
}

int64_t schedule_pipe_check(size_t idle_count)
{
	return idle_count > EAGER_RELAYS_MAX ? now_ms() + 2 * (int64_t)idle_count : 0;
}

bool init_records(void)
{
	return scratch[0] >= 0 ||
	       (pipe2(scratch, O_CLOEXEC | O_NONBLOCK) == 0 && fcntl(scratch[0], F_SETPIPE_SZ, PIPE_BUF) > 0);
}

bool read_records(int descriptor, struct buffer *records, size_t limit)
{
	for (size_t end = buffer_length(records) + limit; buffer_length(records) < end;) {
		ssize_t moved = splice(descriptor, NULL, scratch[1], NULL, PIPE_BUF, SPLICE_F_NONBLOCK);
		if (moved <= 0)
			return moved < 0;
		uint16_t length = (uint16_t)moved;
		uint8_t *record = buffer_reserve(records, sizeof length + length);
		memcpy(record, &length, sizeof length);
		if (read(scratch[0], record + sizeof length, length) == moved)
			buffer_commit(records, sizeof length + length);
	}
	return true;
}

size_t write_records(int descriptor, struct buffer *records)
{
	size_t total = 0;
	for (uint16_t length; buffer_length(records) > 0; total += length) {
		memcpy(&length, buffer_front(records), sizeof length);
		if (write(descriptor, buffer_front(records) + sizeof length, length) < 0)
			break;
		buffer_consume(records, sizeof length + length);
	}
	return total;
}

bool are_valid_records(const uint8_t *bytes, size_t length)
{
	size_t at = 0;
	for (uint16_t each; at + sizeof each <= length; at += sizeof each + each) {
		memcpy(&each, bytes + at, sizeof each);
		if (each == 0 || each > PIPE_BUF)
			return false;
	}
	return at == length;
}

size_t count_unread_bytes(int descriptor)
{
	int count = 0;
	ioctl(descriptor, FIONREAD, &count);
	return (size_t)count;
}

bool has_pipe_event(int descriptor, short events)
{
	struct pollfd watched = {descriptor, events, 0};
	return poll(&watched, 1, 0) > 0 && watched.revents & events;
}
