/*
 * Keeps a command's output and socket data from overtaking its file writes, which travel in another stream.
 *
 * Before `dsh-files mount` acknowledges a write, it publishes the request's sequence number in shared memory. The
 * runner and the broker send that number ahead of the command's data, and the agent holds the data until the file
 * server has got that far. This costs a round trip only if the write is still in a batch.
 */
#ifndef DSH_WRITE_BARRIER_H
#define DSH_WRITE_BARRIER_H

#include <stdint.h>

struct link;

/* The number of slots. Commands whose IDs are this far apart share one, which at worst causes a needless barrier. */
enum { WRITE_SLOT_COUNT = 128 };

/* The sequence number of each command's latest acknowledged write. This is the content of the command registry. */
struct write_sequences {
	_Atomic uint64_t slots[WRITE_SLOT_COUNT];
};

/* The state of one job or connection. Without `sequences`, it sends no barriers. */
struct write_barrier {
	struct write_sequences *sequences;
	uint32_t command;
	uint64_t sent_sequence;
};

/* Maps the table, given a descriptor for the command registry. Returns NULL and sets errno on failure. */
struct write_sequences *map_write_sequences(int registry);
/* Queues WRITE_BARRIER if the command has written since the last one. Call it after reading the data to send. */
void send_write_barrier(struct write_barrier *barrier, struct link *link, uint32_t job);

#endif
