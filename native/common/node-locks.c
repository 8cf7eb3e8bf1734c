/* Locks units of a node's resources, and advertises the locks to the daemons. */
#include "node-locks.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

/*
 * The file that holds the locks. It exists on every node, users cannot remove it, and no other program has a
 * reason to lock it.
 */
#define LOCK_FILE "/dev/full"

enum {
	/*
	 * The lowest descriptor number to use for a lock. It is high enough not to collide with the descriptors
	 * that shell scripts redirect, which have at most two digits.
	 */
	LOCK_DESCRIPTOR_MIN = 100,
};

static int move_to_high_descriptor(int descriptor)
{
	int moved = descriptor < 0 ? -1 : fcntl(descriptor, F_DUPFD_CLOEXEC, LOCK_DESCRIPTOR_MIN);
	if (moved < 0)
		return descriptor;
	close(descriptor);
	return moved;
}

int open_lock_file(void)
{
	return move_to_high_descriptor(open(LOCK_FILE, O_WRONLY | O_CLOEXEC));
}

/*
 * Returns the offset at which a resource's range starts. The offset is derived from 40 bits of the FNV-1a hash
 * of the resource's name.
 */
static off_t range_start(const char *resource)
{
	uint64_t hash = UINT64_C(0xcbf29ce484222325);
	for (; *resource != '\0'; resource += 1)
		hash = (hash ^ (uint8_t)*resource) * UINT64_C(0x100000001b3);
	return (off_t)(hash % (UINT64_C(1) << 40)) * LOCK_RANGE_BYTES;
}

/*
 * Locks up to `wanted` bytes between `from` and `to`, skipping other jobs' locks. Returns the number locked.
 */
static off_t lock_bytes(int file, off_t from, off_t to, off_t wanted)
{
	off_t length = to - from < wanted ? to - from : wanted;
	struct flock lock = {.l_type = F_WRLCK, .l_start = from, .l_len = length};
	if (length <= 0)
		return 0;
	if (fcntl(file, F_OFD_SETLK, &lock) == 0)
		return length;
	if (errno != EAGAIN || fcntl(file, F_OFD_GETLK, &lock) < 0)
		return 0;
	/* The conflicting lock may have been released in the meantime. */
	if (lock.l_type == F_UNLCK)
		return lock_bytes(file, from, to, wanted);
	if (lock.l_len == 0)
		return 0;
	off_t locked_before_conflict = lock_bytes(file, from, lock.l_start, wanted);
	return locked_before_conflict +
	       lock_bytes(file, lock.l_start + lock.l_len, to, wanted - locked_before_conflict);
}

off_t lock_units(int file, const char *resource, off_t wanted, off_t total)
{
	off_t from = range_start(resource);
	return lock_bytes(file, from, from + total, wanted);
}

int advertise_lock(const char *prefix)
{
	/* An abstract socket name begins with NUL, and is not NUL-terminated. */
	struct sockaddr_un name = {.sun_family = AF_UNIX};
	struct timespec now;
	clock_gettime(CLOCK_BOOTTIME, &now);
	size_t capacity = sizeof name.sun_path - 1;
	size_t length = (size_t)snprintf(name.sun_path + 1, capacity, "%s/%u/%d/%ld", prefix, getuid(),
	                                 getpid(), (long)now.tv_sec);
	errno = ENAMETOOLONG;
	if (length >= capacity)
		return -1;
	int abstract_socket = move_to_high_descriptor(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
	length += offsetof(struct sockaddr_un, sun_path) + 1;
	if (abstract_socket < 0 ||
	    bind(abstract_socket, (const struct sockaddr *)&name, (socklen_t)length) == 0)
		return abstract_socket;
	close(abstract_socket);
	return -1;
}
