/* Reads the sequence numbers of acknowledged writes, and sends them as WRITE_BARRIER frames. */
#include "write-barrier.h"

#include <sys/mman.h>
#include <sys/param.h>

#include "link.h"

struct write_sequences *map_write_sequences(int registry)
{
	void *table =
		mmap(NULL, sizeof(struct write_sequences), PROT_READ | PROT_WRITE, MAP_SHARED, registry, 0);
	return table == MAP_FAILED ? NULL : table;
}

void send_write_barrier(struct write_barrier *barrier, struct link *link, uint32_t job)
{
	uint8_t payload[WRITE_BARRIER_FRAME_BYTES];
	if (barrier->sequences == NULL)
		return;
	/* A daemon's sockets keep the ID of its command, but its writes have the ID 0. */
	uint64_t sequence = MAX(barrier->sequences->slots[barrier->command % WRITE_SLOT_COUNT],
	                        barrier->sequences->slots[0]);
	if (sequence == barrier->sent_sequence)
		return;
	barrier->sent_sequence = sequence;
	encode_write_barrier_frame(payload, (struct write_barrier_frame){barrier->command, sequence});
	link_send(link, job, FRAME_WRITE_BARRIER, payload, sizeof payload);
}
