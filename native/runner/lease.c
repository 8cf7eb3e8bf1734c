/* Computes when leases expire. */
#include "lease.h"

#include "clock.h"
#include "frame.h"

enum { GRACE_MS_MIN = 1000, GRACE_MS_MAX = 30000, LEASE_PER_GRACE = 8 };

void record_heartbeat(struct heartbeats *heartbeats)
{
	heartbeats->renewed_ms = heartbeats->echoed_ms;
	heartbeats->echoed_ms = boot_time_ms();
}

int64_t lease_deadline_ms(const struct heartbeats *heartbeats, uint64_t lease_ms)
{
	if (lease_ms == 0 || lease_ms > NEVER / 2)
		return NEVER;
	return heartbeats->renewed_ms + (int64_t)lease_ms + LEASE_SLACK_MS;
}

int lease_grace_ms(uint64_t lease_ms)
{
	uint64_t grace_ms = lease_ms / LEASE_PER_GRACE;
	return grace_ms < GRACE_MS_MIN   ? GRACE_MS_MIN
	       : grace_ms > GRACE_MS_MAX ? GRACE_MS_MAX
	                                 : (int)grace_ms;
}
