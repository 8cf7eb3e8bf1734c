/*
 * delay MILLISECONDS HOST PORT: ssh's ProxyCommand for a long way. Joins its input and output to a TCP
 * port, and holds up all bytes by that time in each direction.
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

enum { PIECE_BYTES = 32768, PIECES_MAX = 256 };

struct piece {
	struct piece *next;
	long long due_ns;
	size_t at, length;
	char bytes[PIECE_BYTES];
};

/* One direction. */
struct way {
	int from, to;
	struct piece *first, **last;
	int pieces;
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

static int join_port(const char *host, const char *port)
{
	struct addrinfo *found, hints = {.ai_socktype = SOCK_STREAM};
	if (getaddrinfo(host, port, &hints, &found))
		fail(host);
	int joined = socket(found->ai_family, SOCK_STREAM, 0), on = 1;
	if (joined < 0 || connect(joined, found->ai_addr, found->ai_addrlen))
		fail(host);
	setsockopt(joined, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
	freeaddrinfo(found);
	return joined;
}

/* The end of the input travels, too, as an empty piece. */
static void take(struct way *way)
{
	struct piece *piece = malloc(sizeof *piece);
	if (!piece)
		fail("malloc");
	ssize_t length = read(way->from, piece->bytes, PIECE_BYTES);
	if (length < 0)
		exit(0);
	piece->next = NULL;
	piece->at = 0;
	piece->length = (size_t)length;
	piece->due_ns = now_ns() + delay_ns;
	*way->last = piece;
	way->last = &piece->next;
	way->pieces += 1;
}

static void hand_on(struct way *way)
{
	struct piece *piece = way->first;
	if (piece->length == 0)
		exit(0);
	ssize_t length = write(way->to, piece->bytes + piece->at, piece->length - piece->at);
	if (length < 0 && errno == EAGAIN)
		return;
	if (length < 0)
		exit(0);
	piece->at += (size_t)length;
	if (piece->at < piece->length)
		return;
	way->first = piece->next;
	if (!way->first)
		way->last = &way->first;
	way->pieces -= 1;
	free(piece);
}

int main(int count, char **words)
{
	if (count != 4) {
		fputs("usage: delay MILLISECONDS HOST PORT\n", stderr);
		return 2;
	}
	delay_ns = atoll(words[1]) * 1000000;
	int port = join_port(words[2], words[3]);
	struct way ways[2] = {{.from = 0, .to = port}, {.from = port, .to = 1}};
	for (int i = 0; i < 2; i++) {
		ways[i].last = &ways[i].first;
		/* A full way must not hold up the other one. */
		fcntl(ways[i].to, F_SETFL, fcntl(ways[i].to, F_GETFL) | O_NONBLOCK);
	}
	for (;;) {
		struct pollfd polled[4];
		long long wait_ns = -1, now = now_ns();
		for (int i = 0; i < 2; i++) {
			struct way *way = &ways[i];
			long long left_ns = way->first ? way->first->due_ns - now : -1;
			bool is_due = way->first && left_ns <= 0;
			if (left_ns > 0 && (wait_ns < 0 || left_ns < wait_ns))
				wait_ns = left_ns;
			polled[2 * i] = (struct pollfd){way->pieces < PIECES_MAX ? way->from : -1, POLLIN, 0};
			polled[2 * i + 1] = (struct pollfd){is_due ? way->to : -1, POLLOUT, 0};
		}
		struct timespec wait = {wait_ns / 1000000000, wait_ns % 1000000000};
		if (ppoll(polled, 4, wait_ns < 0 ? NULL : &wait, NULL) < 0)
			fail("poll");
		for (int i = 0; i < 2; i++) {
			if (polled[2 * i].revents)
				take(&ways[i]);
			if (polled[2 * i + 1].revents)
				hand_on(&ways[i]);
		}
	}
}
