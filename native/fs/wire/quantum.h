/*
 * The quantum: the number of bytes that a connection sends in about 10 to 25 ms. It limits the data that waits in
 * the send queue and in the socket, where nothing can overtake it. The link's speed is unknown and changes, so the
 * quantum follows the rate at which the socket accepts data.
 */
#ifndef DSH_QUANTUM_H
#define DSH_QUANTUM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A quantum and the measurement from which it adapts. A zeroed struct is valid. */
struct quantum {
	size_t bytes;
	/* The current sample: when it started, what has been written since, and for how long the socket was full. */
	int64_t sample_start_ms;
	size_t written_bytes;
	int64_t blocked_ms;
	/* The time of the latest update, and whether the latest write has filled the socket. */
	int64_t updated_ms;
	bool is_blocked;
};

/* Returns the current quantum in bytes. Adapts it first if that is due, along with the send buffer of `socket`. */
size_t quantum_update(struct quantum *quantum, int socket);
/* Records a write to the socket, which has accepted `written` of `length` bytes. Call quantum_update before it. */
void quantum_record_write(struct quantum *quantum, size_t written, size_t length);

#endif
