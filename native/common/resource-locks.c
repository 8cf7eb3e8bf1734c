/* Locks a job's CPUs, with one unit per millicpu, and its memory, with one unit per MiB (node-locks.h). */
#include "resource-locks.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "constants.generated.h"
#include "descriptors.h"
#include "node-locks.h"

enum { NAME_BYTES = 96 };

/* An amount to lock. The job takes `wanted` of the node's `total` units, or all of them if there are fewer. */
struct amount {
	unsigned wanted, total;
};

static int lock_file = -1;
static int advertisement = -1;

/*
 * Locks an amount of one resource. Returns false if other jobs have locked too much. The range depends on the
 * network namespace, as the visibility of abstract sockets does, so that no job is blocked by a lock that its
 * daemon cannot see.
 */
static bool lock_amount(const char *kind, const char *pool, struct amount amount)
{
	char resource[NAME_BYTES];
	struct stat network = {0};
	stat("/proc/self/ns/net", &network);
	snprintf(resource, sizeof resource, "%s/%s/%llu", kind, pool, (unsigned long long)network.st_ino);
	unsigned required = amount.wanted < amount.total ? amount.wanted : amount.total;
	errno = 0;
	return lock_units(lock_file, resource, required, amount.total) == required || errno != EAGAIN;
}

bool acquire_resource_lock(const char *lock)
{
	char pool[33], name[NAME_BYTES];
	unsigned id;
	struct amount cpus, memory;
	release_resource_lock();
	if (sscanf(lock, "%32[^/]/%10u/%9u,%9u/%9u,%9u", pool, &id, &cpus.wanted, &cpus.total, &memory.wanted,
	           &memory.total) != 6)
		return true;
	lock_file = open_lock_file();
	if (!lock_amount("cpus", pool, cpus) || !lock_amount("memory", pool, memory)) {
		release_resource_lock();
		return false;
	}
	snprintf(name, sizeof name, RESOURCE_LOCK_PREFIX "%s/%u/%.7g/%u", pool, id, cpus.wanted / 1e3,
	         memory.wanted);
	advertisement = advertise_lock(name);
	return true;
}

void release_resource_lock(void)
{
	close_descriptor(&lock_file);
	close_descriptor(&advertisement);
}
