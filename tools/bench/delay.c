/*
 * delay MILLISECONDS HOST PORT: an ssh ProxyCommand that simulates network latency. Connects its stdin and
 * stdout to a TCP port, and delays all bytes by the given time in each direction.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { CHUNK_BYTES = 32768, CHUNKS_MAX = 256 };

struct chunk {
	struct chunk *next;
	long long due_ns;
	size_t offset, length;
	char bytes[CHUNK_BYTES];
};

/* The queue of delayed chunks in one direction, from the descriptor `from` to the descriptor `to`. */
struct queue {
	int from, to;
	struct chunk *first, **last_link;
	int chunk_count;
};

static long long delay_ns;

static long long now_ns(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000000000LL + now.tv_nsec;
}

static void fail(const char *what)
{
	perror(what);
	exit(1);
}

static int connect_tcp(const char *host, const char *port)
{
	struct addrinfo *found, hints = {.ai_socktype = SOCK_STREAM};
	if (getaddrinfo(host, port, &hints, &found))
		fail(host);
	int fd = socket(found->ai_family, SOCK_STREAM, 0), on = 1;
	if (fd < 0 || connect(fd, found->ai_addr, found->ai_addrlen))
		fail(host);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
	freeaddrinfo(found);
	return fd;
}

/* Reads and queues one chunk. End of file is delayed too, as an empty chunk. */
static void read_chunk(struct queue *queue)
{
	struct chunk *chunk = malloc(sizeof *chunk);
	if (!chunk)
		fail("malloc");
	ssize_t length = read(queue->from, chunk->bytes, CHUNK_BYTES);
	if (length < 0)
		exit(0);
	chunk->next = NULL;
	chunk->offset = 0;
	chunk->length = (size_t)length;
	chunk->due_ns = now_ns() + delay_ns;
	*queue->last_link = chunk;
	queue->last_link = &chunk->next;
	queue->chunk_count += 1;
}

/* Writes as much of the first chunk as possible. Exits at end of file or on an error. */
static void write_chunk(struct queue *queue)
{
	struct chunk *chunk = queue->first;
	if (chunk->length == 0)
		exit(0);
	ssize_t length = write(queue->to, chunk->bytes + chunk->offset, chunk->length - chunk->offset);
	if (length < 0 && errno == EAGAIN)
		return;
	if (length < 0)
		exit(0);
	chunk->offset += (size_t)length;
	if (chunk->offset < chunk->length)
		return;
	queue->first = chunk->next;
	if (!queue->first)
		queue->last_link = &queue->first;
	queue->chunk_count -= 1;
	free(chunk);
}

int main(int argc, char **argv)
{
	if (argc != 4) {
		fputs("usage: delay MILLISECONDS HOST PORT\n", stderr);
		return 2;
	}
	delay_ns = atoll(argv[1]) * 1000000;
	int socket_fd = connect_tcp(argv[2], argv[3]);
	struct queue queues[2] = {{.from = 0, .to = socket_fd}, {.from = socket_fd, .to = 1}};
	for (int i = 0; i < 2; i++) {
		queues[i].last_link = &queues[i].first;
		/* A blocked direction must not stall the other one. */
		fcntl(queues[i].to, F_SETFL, fcntl(queues[i].to, F_GETFL) | O_NONBLOCK);
	}
	for (;;) {
		struct pollfd polled[4];
		long long wait_ns = -1, now = now_ns();
		for (int i = 0; i < 2; i++) {
			struct queue *queue = &queues[i];
			long long remaining_ns = queue->first ? queue->first->due_ns - now : -1;
			bool is_due = queue->first && remaining_ns <= 0;
			if (remaining_ns > 0 && (wait_ns < 0 || remaining_ns < wait_ns))
				wait_ns = remaining_ns;
			polled[2 * i] = (struct pollfd){queue->chunk_count < CHUNKS_MAX ? queue->from : -1,
			                                POLLIN, 0};
			polled[2 * i + 1] = (struct pollfd){is_due ? queue->to : -1, POLLOUT, 0};
		}
		struct timespec wait = {wait_ns / 1000000000, wait_ns % 1000000000};
		if (ppoll(polled, 4, wait_ns < 0 ? NULL : &wait, NULL) < 0)
			fail("poll");
		for (int i = 0; i < 2; i++) {
			if (polled[2 * i].revents)
				read_chunk(&queues[i]);
			if (polled[2 * i + 1].revents)
				write_chunk(&queues[i]);
		}
	}
}
