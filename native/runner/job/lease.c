/* Computes when leases expire. */
#include "lease.h"

#include <stdio.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "frame.h"

enum { IDLE_SLOT_COUNT = 4 };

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
	return (int)MIN(MAX(lease_ms / LEASE_GRACE_DIVISOR, LEASE_GRACE_MS_MIN), LEASE_GRACE_MS_MAX);
}

/* Claims a slot by binding an abstract socket, whose name needs no directory and disappears with its process. */
int claim_idle_slot(void)
{
	int slot = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	for (int i = 0; i < IDLE_SLOT_COUNT; i += 1) {
		struct sockaddr_un address = {.sun_family = AF_UNIX};
		snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "dsh-idle/%u/%d", getuid(), i);
		if (bind(slot, (struct sockaddr *)&address, sizeof address) == 0)
			return slot;
	}
	close_descriptor(&slot);
	return -1;
}
