/*
 * A replacement for `dsh-files` on a node, which logs the requests of `dsh-files mount` and their responses in the
 * order in which the node sees them. The macro PROGRAM is the path of the real program, and LOG that of the log.
 *
 * Each entry of the log is a struct entry. round-trips.ts reads them.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "wire/wire.h"

enum { CHUNK_BYTES = 256 * 1024 };

struct entry {
	enum { ENTRY_MOUNT, ENTRY_REQUEST, ENTRY_RESPONSE } kind;
	/* The start of the message's body, padded with zeros. */
	uint8_t head[252];
};

/* One direction of the connection. */
struct stream {
	int from, to;
	/* The chunk that has been read, and how much of it has been written. */
	uint8_t chunk[CHUNK_BYTES];
	size_t length, written;
	/* The start of the current message, and how many of its bytes have passed. */
	struct {
		struct message header;
		uint8_t body[sizeof(struct fragment) + sizeof(struct entry)];
	} message;
	size_t position;
};

static struct stream requests, responses;
static int log_file;

static void write_entry(int kind, const void *body, size_t length)
{
	struct entry entry = {.kind = kind};
	memcpy(entry.head, body, length < sizeof entry.head ? length : sizeof entry.head);
	if (write(log_file, &entry, sizeof entry) < 0)
		_exit(1);
}

/*
 * Returns true if a message is a response. Responses have several message types, so they are recognized by their FUSE
 * header.
 */
static bool is_response(struct message header, const uint8_t *body)
{
	struct fuse_out_header response;
	memcpy(&response, body, sizeof response);
	return header.length >= sizeof response && response.error <= 0 && response.len == header.length;
}

static void log_message(const struct stream *stream)
{
	struct message header = stream->message.header;
	const uint8_t *body = stream->message.body;
	size_t length = header.length;
	if (header.type == MESSAGE_FRAGMENT) {
		struct fragment fragment;
		memcpy(&fragment, body, sizeof fragment);
		if (fragment.offset != 0)
			return;
		header = (struct message){fragment.length, fragment.type};
		body += sizeof fragment;
		length -= sizeof fragment;
	}
	if (stream == &requests && header.type == MESSAGE_REQUEST)
		write_entry(ENTRY_REQUEST, body, length);
	else if (stream == &responses && is_response(header, body))
		write_entry(ENTRY_RESPONSE, body, length);
}

/* Logs the messages that end in these bytes. */
static void parse(struct stream *stream, const uint8_t *bytes, size_t length)
{
	const struct message *header = &stream->message.header;
	while (length > 0) {
		size_t body_bytes = stream->position < sizeof *header ? 0 : (header->length + 7) & ~7u;
		size_t missing = sizeof *header + body_bytes - stream->position;
		size_t count = length < missing ? length : missing;
		if (stream->position < sizeof stream->message) {
			size_t room = sizeof stream->message - stream->position;
			memcpy((uint8_t *)&stream->message + stream->position, bytes,
			       count < room ? count : room);
		}
		stream->position += count;
		bytes += count;
		length -= count;
		if (stream->position >= sizeof *header &&
		    stream->position >= sizeof *header + header->length && stream->position % 8 == 0) {
			log_message(stream);
			stream->position = 0;
		}
	}
}

/* Moves what it can without blocking, and returns true if that was anything. Exits when an end has disconnected. */
static bool relay(struct stream *stream)
{
	if (stream->written == stream->length) {
		ssize_t length = read(stream->from, stream->chunk, sizeof stream->chunk);
		if (length < 0 && errno == EAGAIN)
			return false;
		if (length <= 0)
			_exit(0);
		stream->length = (size_t)length;
		stream->written = 0;
		parse(stream, stream->chunk, stream->length);
	}
	ssize_t count = write(stream->to, stream->chunk + stream->written, stream->length - stream->written);
	if (count < 0 && errno != EAGAIN)
		_exit(0);
	stream->written += count > 0 ? (size_t)count : 0;
	return count > 0;
}

static struct pollfd get_awaited_event(const struct stream *stream)
{
	return stream->written == stream->length ? (struct pollfd){stream->from, POLLIN, 0}
	                                         : (struct pollfd){stream->to, POLLOUT, 0};
}

static _Noreturn void run_tap(int node)
{
	signal(SIGPIPE, SIG_IGN);
	requests.from = responses.to = node;
	requests.to = STDOUT_FILENO;
	responses.from = STDIN_FILENO;
	int descriptors[] = {node, STDIN_FILENO, STDOUT_FILENO};
	for (int i = 0; i < 3; i += 1)
		fcntl(descriptors[i], F_SETFL, fcntl(descriptors[i], F_GETFL) | O_NONBLOCK);
	write_entry(ENTRY_MOUNT, "", 0);
	for (;;) {
		/* Requests go first: those that are here already cannot depend on the next response. */
		while (relay(&requests))
			continue;
		if (!relay(&responses))
			poll((struct pollfd[]){get_awaited_event(&requests), get_awaited_event(&responses)},
			     2, -1);
	}
}

/*
 * Starts the tap in a grandchild, and connects stdin and stdout to it. The real program thus keeps this process's ID,
 * and has no unexpected child.
 */
static void start_tap(void)
{
	int ends[2];
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
		exit(1);
	if (fork() == 0) {
		close(ends[1]);
		if (fork() == 0)
			run_tap(ends[0]);
		_exit(0);
	}
	wait(NULL);
	dup2(ends[1], STDIN_FILENO);
	dup2(ends[1], STDOUT_FILENO);
}

int main(int argc, char **argv)
{
	if (argc > 1 && strcmp(argv[1], "mount") == 0 &&
	    (log_file = open(LOG, O_WRONLY | O_APPEND | O_CLOEXEC)) >= 0)
		start_tap();
	execv(PROGRAM, argv);
	perror(PROGRAM);
	return 127;
}
