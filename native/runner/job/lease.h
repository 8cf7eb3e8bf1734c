/*
 * Leases, which bound how long the runner and its commands outlive their contact with the agent. The rules are in
 * src/core/wire/frame.ts.
 */
#ifndef DSH_LEASE_H
#define DSH_LEASE_H

#include <stdint.h>

/* The runner's record of the agent's heartbeats. Times are those of boot_time_ms. */
struct heartbeats {
	/* When the runner last sent an echo, or its HELLO. */
	int64_t echoed_ms;
	/* When it sent the latest echo that the agent is known to have received. Leases count from then. */
	int64_t renewed_ms;
};

/* Records a heartbeat that is about to be echoed. */
void record_heartbeat(struct heartbeats *heartbeats);
/* Returns when a lease expires unless more heartbeats arrive. A lease of 0 gives NEVER. */
int64_t lease_deadline_ms(const struct heartbeats *heartbeats, uint64_t lease_ms);
/* Returns the time between SIGTERM and SIGKILL for a command whose lease has expired. */
int lease_grace_ms(uint64_t lease_ms);
/*
 * Claims one of the few slots for a user's idle runners that have lost their agents. Without this limit, callers
 * that never return, such as CI containers, would each leave a runner for hours. Returns a descriptor that holds
 * the slot, or -1 if none is free.
 */
int claim_idle_slot(void);

#endif
