/* Locks a job's CPUs, with one unit per CPU, and its memory, with one unit per MiB (node-locks.h). */
#include "resource-locks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "descriptors.h"
#include "node-locks.h"

enum { NAME_BYTES = 96 };

/* The job takes up to `wanted` of the node's `total` units, and cannot start with fewer than `required`. */
struct amount {
	unsigned wanted, required, total;
};

static int lock_file = -1;
static int advertisement = -1;

/*
 * Returns false if other jobs have locked too much. The range depends on the network namespace, as the
 * visibility of abstract sockets does, so that no job is blocked by a lock that its daemon cannot see.
 */
static bool lock_amount(const char *kind, const char *pool, struct amount amount)
{
	char resource[NAME_BYTES];
	struct stat network = {0};
	stat("/proc/self/ns/net", &network);
	snprintf(resource, sizeof resource, "%s/%s/%llu", kind, pool, (unsigned long long)network.st_ino);
	errno = 0;
	return lock_units(lock_file, resource, amount.wanted, amount.total) >= amount.required ||
	       errno != EAGAIN;
}

bool acquire_resource_lock(const char *lock)
{
	char pool[33], name[NAME_BYTES];
	unsigned id;
	struct amount cpus, memory;
	release_resource_lock();
	if (sscanf(lock, "%32[^/]/%10u/%9u,%9u,%9u/%9u,%9u,%9u", pool, &id, &cpus.wanted, &cpus.required,
	           &cpus.total, &memory.wanted, &memory.required, &memory.total) != 8)
		return true;
	lock_file = open_lock_file();
	if (!lock_amount("cpus", pool, cpus) || !lock_amount("memory", pool, memory)) {
		release_resource_lock();
		return false;
	}
	snprintf(name, sizeof name, "dsh-job/%s/%u/%u/%u", pool, id, cpus.wanted, memory.wanted);
	advertisement = advertise_lock(name);
	return true;
}

void release_resource_lock(void)
{
	close_descriptor(&lock_file);
	close_descriptor(&advertisement);
}

void pass_resource_lock_to_command(void)
{
	if (lock_file >= 0)
		fcntl(lock_file, F_SETFD, 0);
	if (advertisement >= 0)
		fcntl(advertisement, F_SETFD, 0);
}
