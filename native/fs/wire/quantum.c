/* Adapts a connection's quantum to the speed of its link. */
#include "quantum.h"

#include <sys/socket.h>

#include "clock.h"

enum {
	SAMPLE_MS = 100,
	/*
	 * The number of quanta in a sample at which the quantum doubles at once. It shrinks if one has fewer than
	 * half.
	 */
	QUANTA_PER_SAMPLE = 8,
	/* The smallest quantum, because Linux has no smaller send buffer. */
	MIN_BYTES = 4 * 1024,
	INITIAL_BYTES = 32 * 1024,
	/*
	 * The size to which a large quantum shrinks while it is not used, because the link may become slow meanwhile.
	 */
	IDLE_BYTES = 128 * 1024,
	/* The largest quantum, with which no message needs fragments. */
	MAX_BYTES = 2 * 1024 * 1024,
	/*
	 * The largest send buffer, which is about the default. With more, the receiver allocates memory in larger
	 * bursts, which costs page faults.
	 */
	SEND_BUFFER_BYTES_MAX = 256 * 1024,
};

static void start_sample(struct quantum *quantum, size_t bytes, int socket)
{
	int buffer_bytes = bytes < SEND_BUFFER_BYTES_MAX ? (int)bytes : SEND_BUFFER_BYTES_MAX;
	/* Linux doubles the value. The call fails on a pipe, which keeps its size. */
	if (bytes != quantum->bytes)
		setsockopt(socket, SOL_SOCKET, SO_SNDBUF, &(int){buffer_bytes / 2}, sizeof(int));
	quantum->bytes = bytes;
	quantum->sample_start_ms = quantum->updated_ms;
	quantum->written_bytes = 0;
	quantum->blocked_ms = 0;
}

/* Returns the quantum that follows a complete sample. */
static size_t shrink(const struct quantum *quantum, int64_t elapsed_ms)
{
	size_t bytes = quantum->written_bytes * SAMPLE_MS / (size_t)elapsed_ms / (QUANTA_PER_SAMPLE / 2);
	/* A low rate shows a slow link only if the socket was full for most of the time. */
	size_t min_bytes = 2 * quantum->blocked_ms > elapsed_ms ? MIN_BYTES : IDLE_BYTES;
	bytes = bytes > min_bytes ? bytes : min_bytes;
	return bytes < quantum->bytes ? bytes : quantum->bytes;
}

size_t quantum_update(struct quantum *quantum, int socket)
{
	int64_t now = now_ms(), elapsed_ms = now - quantum->sample_start_ms;
	if (quantum->is_blocked)
		quantum->blocked_ms += now - quantum->updated_ms;
	quantum->updated_ms = now;
	if (quantum->bytes == 0)
		start_sample(quantum, INITIAL_BYTES, socket);
	else if (elapsed_ms >= SAMPLE_MS)
		start_sample(quantum, shrink(quantum, elapsed_ms), socket);
	else if (quantum->written_bytes >= QUANTA_PER_SAMPLE * quantum->bytes)
		start_sample(quantum, quantum->bytes < MAX_BYTES / 2 ? 2 * quantum->bytes : MAX_BYTES,
		             socket);
	return quantum->bytes;
}

void quantum_record_write(struct quantum *quantum, size_t written, size_t length)
{
	quantum->written_bytes += written;
	quantum->is_blocked = written < length;
}
