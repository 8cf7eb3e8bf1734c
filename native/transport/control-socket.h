/*
 * The control socket, through which other processes hand descriptors to a running end of the transport.
 *
 * The socket is in the abstract namespace, so that it needs no disk, survives a cleanup of /tmp, and vanishes
 * with its process. Anyone can connect to such a socket, so both sides check that the other has the same user ID.
 * The address contains only the first half of the transport's ID. A request must contain all of it, which keeps
 * out the user's sandboxed programs.
 *
 * A login may run a newer version than the remote end that it resumes, so this protocol must not change.
 */
#ifndef DSH_CONTROL_SOCKET_H
#define DSH_CONTROL_SOCKET_H

#include <stdbool.h>

/* The length of a transport's ID, which is random and hexadecimal, and the buffer size for a request's text. */
enum { TRANSPORT_ID_LENGTH = 32, CONTROL_TEXT_BYTES = 16384 };

/* Which end a socket belongs to. Both ends have the same ID, and may run on the same host. */
enum transport_end { END_LOCAL = 'l', END_REMOTE = 'r' };

/* A received request. The receiver must close all three descriptors. */
struct control_request {
	/* The connection to the sender. */
	int socket;
	int descriptors[2];
	char text[CONTROL_TEXT_BYTES];
};

/* Creates an end's listening socket. Returns -1 and sets errno on failure. */
int control_listen(enum transport_end end, const char *id);
/* Accepts one request. Returns false if there is none, or if it is malformed or not authorized. */
bool control_accept(int listener, const char *id, struct control_request *request);
/*
 * Sends a request with two descriptors, and returns the connection. On failure, returns -1 and sets errno, which
 * is ECONNREFUSED if this user has no such end.
 */
int control_send(enum transport_end end, const char *id, const char *text, const int descriptors[2]);

#endif
