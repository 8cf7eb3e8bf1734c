/*
 * The primitives of GPU locks and resource locks. They apply across users and clusters, need no privileges, and
 * last until their descriptors are closed.
 *
 * A resource is a byte range in a file that any user may lock, with one byte per unit of the resource. The
 * kernel thus never grants a unit twice. A holder also binds an abstract socket, whose name advertises the lock
 * to the daemons, which read /proc/net/unix.
 */
#ifndef DSH_NODE_LOCKS_H
#define DSH_NODE_LOCKS_H

#include <sys/types.h>

enum {
	/* The distance between the byte ranges of two resources. At one byte per MiB, it is enough for 4 TiB. */
	LOCK_RANGE_BYTES = 1 << 22,
};

/* Opens the file that holds the ranges, close-on-exec. Returns -1 and sets errno on failure. */
int open_lock_file(void);
/*
 * Locks up to `wanted` of the `total` units of the named resource, skipping other jobs' locks. Returns the
 * number locked. If that is less than `wanted` because of other locks, errno is EAGAIN.
 */
off_t lock_units(int file, const char *resource, off_t wanted, off_t total);
/*
 * Binds an abstract socket to the name PREFIX/UID/PID/SECONDS_SINCE_BOOT. Returns the socket, which is
 * close-on-exec, or -1 with errno set.
 */
int advertise_lock(const char *prefix);

#endif
