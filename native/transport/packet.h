/*
 * The transport protocol, which carries several byte streams between two `dsh-transport` processes and survives
 * the loss of any number of ssh connections.
 *
 * On each new connection, the remote end first sends TRANSPORT_PREAMBLE. After that, each direction is a sequence
 * of packets. All numbers are big-endian:
 *
 *     offset  8 bytes: the total size of all earlier packets in this direction, on any connection
 *     ack     8 bytes: the total size of the packets received so far
 *     stream  4 bytes
 *     length  4 bytes: the size of the payload, at most PACKET_PAYLOAD_BYTES_MAX
 *     type    1 byte: a packet_type
 *     payload
 *
 * Packets of all types are sequenced. A new connection starts with the oldest unacknowledged packet, and the
 * receiver skips those that it already has, so resuming needs no handshake.
 *
 * Several logins may get through at once, and the two ends may see them in a different order. So only the local end
 * chooses: it takes the first that sends the preamble, and the remote end switches when a packet arrives on it.
 */
#ifndef DSH_PACKET_H
#define DSH_PACKET_H

#include <stddef.h>
#include <stdint.h>

#include "constants.generated.h"

/* The protocol's sizes and limits. */
enum {
	PACKET_HEADER_BYTES = 25,
	PACKET_PAYLOAD_BYTES_MAX = 512 * 1024,
	/* The stream that connects the agent to the runner. It needs no OPEN, and the transport ends with it. */
	CHANNEL_STREAM = 0,
	/* How many bytes of a stream may be sent before a CREDIT is needed. */
	INITIAL_CREDIT_BYTES = 4 * 1024 * 1024,
};

/* The packet types. Each comment describes the payload. */
enum packet_type {
	/* The next bytes of the stream. */
	PACKET_DATA = 1,
	/*
	 * A request, from the local end only, to start `dshexec` with these space-separated arguments, and to
	 * connect it to a new stream. Stream numbers are never reused.
	 */
	PACKET_OPEN,
	/* Ends the stream in both directions. The payload is the end of its program's standard error. */
	PACKET_CLOSE,
	/* How many more bytes the stream's receiver accepts, as a 4-byte number. */
	PACKET_CREDIT,
	/*
	 * A request for a PACKET_ACK, without a payload. Small exchanges need none, because every packet
	 * acknowledges.
	 */
	PACKET_ACK_REQUEST,
	/* An acknowledgment, without a payload. */
	PACKET_ACK,
};

/* A decoded packet. It does not own `payload`. */
struct packet {
	uint8_t type;
	uint32_t stream;
	const uint8_t *payload;
	size_t length;
};

#endif
