/* Peeks with tee(2) and MSG_PEEK. */
#include "peek.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

/* The destination of tee(2) and splice(2). It is empty between calls. */
static int scratch[2] = {-1, -1};

static ssize_t read_input(const struct input_file *input, uint8_t *bytes, size_t length, bool is_peek)
{
	if (S_ISSOCK(input->status.st_mode))
		return recv(input->descriptor, bytes, length, MSG_DONTWAIT | (is_peek ? MSG_PEEK : 0));
	if (scratch[0] < 0 && pipe2(scratch, O_CLOEXEC) < 0)
		return -1;
	ssize_t total =
		is_peek ? tee(input->descriptor, scratch[1], length, SPLICE_F_NONBLOCK)
			: splice(input->descriptor, NULL, scratch[1], NULL, length, SPLICE_F_NONBLOCK);
	/* A pipe in packet mode (O_DIRECT) returns one packet at a time. */
	for (ssize_t done = 0, count; done < total; done += count)
		if ((count = read(scratch[0], bytes + done, (size_t)(total - done))) <= 0)
			return -1;
	return total;
}

ssize_t peek_input(const struct input_file *input, uint8_t *bytes, size_t length)
{
	return read_input(input, bytes, length, true);
}

enum input_state probe_input(void)
{
	struct input_file input = {.descriptor = STDIN_FILENO};
	uint8_t byte;
	if (fstat(STDIN_FILENO, &input.status) < 0 || S_ISCHR(input.status.st_mode))
		return INPUT_NONE;
	off_t offset = lseek(STDIN_FILENO, 0, SEEK_CUR);
	ssize_t count = offset < 0 ? peek_input(&input, &byte, 1) : pread(STDIN_FILENO, &byte, 1, offset);
	return count > 0 ? INPUT_PRESENT : count < 0 && errno == EAGAIN ? INPUT_POSSIBLE : INPUT_NONE;
}

bool consume_input(const struct input_file *input, const uint8_t *expected, size_t length)
{
	static uint8_t found[DATA_BYTES_MAX];
	while (length > 0) {
		/* Compare first, so that data which is meant for the other reader stays. */
		ssize_t count = read_input(input, found, MIN(length, sizeof found), true);
		if (count <= 0 || memcmp(found, expected, (size_t)count) != 0)
			return false;
		count = read_input(input, found, (size_t)count, false);
		if (count <= 0 || memcmp(found, expected, (size_t)count) != 0)
			return false;
		expected += count;
		length -= (size_t)count;
	}
	return true;
}

int watch_arrivals(int input)
{
	int arrivals = epoll_create1(EPOLL_CLOEXEC);
	if (arrivals >= 0)
		epoll_ctl(arrivals, EPOLL_CTL_ADD, input, &(struct epoll_event){.events = EPOLLIN | EPOLLET});
	return arrivals;
}

void clear_arrivals(int arrivals)
{
	if (arrivals >= 0)
		epoll_wait(arrivals, &(struct epoll_event){0}, 1, 0);
}

void grow_pipe(int pipe, size_t length)
{
	int capacity = fcntl(pipe, F_GETPIPE_SZ), wanted = (int)MIN(4 * length, STREAM_WINDOW_BYTES);
	if (capacity < 0 || length < (size_t)capacity / 2)
		return;
	if (capacity < wanted)
		fcntl(pipe, F_SETPIPE_SZ, wanted);
	if (fcntl(scratch[0], F_GETPIPE_SZ) < wanted)
		fcntl(scratch[0], F_SETPIPE_SZ, wanted);
}
