/*
 * Locks the GPUs that are reserved for a command. A job gets either a whole GPU or a share (a fractional GPU),
 * which is part of the GPU's memory. The locks are ordinary file locks, so they apply across users and
 * clusters.
 *
 * Each GPU is represented by a byte range in a file that any user may lock, with one byte per MiB of GPU
 * memory. A job locks the whole range, or one byte for each MiB of its share. The job also binds an abstract
 * socket, whose name advertises the lock to the daemon (src/core/gpus.ts). The command inherits the descriptors
 * of the file and of the socket, so the lock lasts until the command's last process exits.
 */
#include "supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

/* This file exists on every node, users cannot remove it, and no other program has a reason to lock it. */
#define LOCK_FILE "/dev/full"

enum {
	/*
	 * The lowest descriptor number to use for a lock. It is high enough not to collide with the descriptors
	 * that shell scripts redirect, which have at most two digits.
	 */
	LOCK_DESCRIPTOR_MIN = 100,
	/* The size of each GPU's byte range. It is enough for 4 TiB of GPU memory. */
	RANGE_BYTES = 1 << 22,
};

static int move_to_high_descriptor(int descriptor)
{
	int moved = descriptor < 0 ? -1 : fcntl(descriptor, F_DUPFD, LOCK_DESCRIPTOR_MIN);
	if (moved < 0)
		return descriptor;
	close(descriptor);
	return moved;
}

/*
 * Returns the offset at which a GPU's range starts. The offset is derived from 40 bits of the FNV-1a hash of
 * the GPU's ID.
 */
static off_t range_start(const char *id)
{
	uint64_t hash = UINT64_C(0xcbf29ce484222325);
	for (; *id != '\0'; id += 1)
		hash = (hash ^ (uint8_t)*id) * UINT64_C(0x100000001b3);
	return (off_t)(hash % (UINT64_C(1) << 40)) * RANGE_BYTES;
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
	if (errno != EAGAIN || fcntl(file, F_OFD_GETLK, &lock) < 0 || lock.l_len == 0)
		return 0;
	off_t locked_before_conflict = lock_bytes(file, from, lock.l_start, wanted);
	return locked_before_conflict +
	       lock_bytes(file, lock.l_start + lock.l_len, to, wanted - locked_before_conflict);
}

static bool advertise_lock(const char *id, unsigned share_mib)
{
	/* An abstract socket name begins with NUL, and is not NUL-terminated. */
	struct sockaddr_un name = {.sun_family = AF_UNIX};
	struct timespec now;
	clock_gettime(CLOCK_BOOTTIME, &now);
	size_t capacity = sizeof name.sun_path - 1;
	size_t length = (size_t)snprintf(name.sun_path + 1, capacity, "dsh-gpu/%s/%u/%u/%d/%ld", id,
	                                 share_mib, getuid(), getpid(), (long)now.tv_sec);
	errno = ENAMETOOLONG;
	int abstract_socket =
		length < capacity ? move_to_high_descriptor(socket(AF_UNIX, SOCK_DGRAM, 0)) : -1;
	length += offsetof(struct sockaddr_un, sun_path) + 1;
	return abstract_socket >= 0 &&
	       bind(abstract_socket, (const struct sockaddr *)&name, (socklen_t)length) == 0;
}

/*
 * Locks one GPU or GPU share. `gpu` has the form ID/SHARE/TOTAL, where SHARE and TOTAL are amounts of GPU
 * memory in MiB, and a SHARE of 0 means the whole GPU. Returns false with errno set to EAGAIN if other jobs
 * have locked too much of the GPU.
 */
static bool lock_gpu(const char *gpu)
{
	char id[65];
	unsigned share_mib, total_mib;
	errno = EINVAL;
	if (sscanf(gpu, "%64[^/]/%7u/%7u", id, &share_mib, &total_mib) != 3 || share_mib > total_mib ||
	    total_mib > RANGE_BYTES)
		return false;
	int file = move_to_high_descriptor(open(LOCK_FILE, O_WRONLY));
	off_t from = range_start(id), wanted = share_mib > 0 ? share_mib : RANGE_BYTES;
	return file >= 0 &&
	       lock_bytes(file, from, from + (share_mib > 0 ? total_mib : wanted), wanted) == wanted &&
	       advertise_lock(id, share_mib);
}

bool lock_gpus(const struct command *command, struct failure *failure)
{
	for (size_t i = 0; i < command->gpu_count; i += 1) {
		if (lock_gpu(command->gpus[i]))
			continue;
		failure_set(failure, errno == EAGAIN ? FAILURE_NO_NODE : FAILURE_SPAWN_FAILED,
		            "cannot lock GPU %s: %s", command->gpus[i], strerror(errno));
		return false;
	}
	return true;
}
