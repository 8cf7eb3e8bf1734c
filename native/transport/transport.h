/*
 * One end of the transport. It connects local sockets, its _streams_, to the other end through the current
 * _connection_, which is the standard input and output of an ssh login.
 */
#ifndef DSH_TRANSPORT_H
#define DSH_TRANSPORT_H

#include "frame-scheduler.h"
#include "link.h"
#include "send-window.h"

/* How many logins an end keeps until one is chosen. This is more than the agent attempts at once. */
enum { PENDING_LOGINS_MAX = 8 };

/* How much of a program's standard error is retained, to explain why its stream has closed. */
enum { ERROR_TAIL_BYTES = 1024 };

/* A byte stream between a program on each node. */
struct stream {
	struct stream *next;
	uint32_t number;
	int socket;
	/* Where the local end reports why the stream has closed. Otherwise -1. */
	int error_output;
	/* The remote end's pipe from the program's standard error, and what it printed last. Otherwise -1. */
	int error_input;
	struct buffer error_tail;
	/* How many more bytes the peer accepts, and how many have been delivered since the last CREDIT. */
	uint64_t credit_bytes;
	size_t delivered_bytes;
	/* Whether the stream consists of frames, and those that wait to be sent. */
	bool is_framed;
	struct frame_scheduler frames;
	/* Received data that the socket has not accepted yet. */
	struct buffer pending;
	/* True once the peer has closed the stream, and once the socket has reached end of file. */
	bool is_closed_by_peer;
	bool has_eof;
	/* True if the socket may have more to read. */
	bool is_readable;
	/* The indexes of `socket` and `error_input` in the watch list, or -1. */
	int socket_watch_index;
	int error_watch_index;
};

/* The state of one end. */
struct transport {
	struct sequencer sequencer;
	struct send_window window;
	/* The connection's descriptors, or -1 during an outage. */
	int input;
	int output;
	/* The open streams, least recently served first. */
	struct stream *streams;
	/* The handler of PACKET_OPEN. NULL at the local end, because a node must not start anything there. */
	void (*open_stream)(struct transport *self, const struct packet *packet);
	struct watch_list list;
};

/* Initializes an end that has no connection and no streams yet. */
void transport_init(struct transport *self);
/* Replaces the connection. Takes ownership of both descriptors, which are distinct, or both -1 for none. */
void transport_reconnect(struct transport *self, int input, int output);
/*
 * Waits for an event on the connection, a stream or a descriptor that the caller has just put in `list`, and
 * moves data. Returns false once the channel has closed. Exits the process if the peer violates the protocol.
 */
bool transport_poll(struct transport *self);
/* Writes the remaining packets, unless that takes too long. Call it before exiting. */
void transport_finish(struct transport *self);

#endif
