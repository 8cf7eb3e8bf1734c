/*
 * The GPUs of a command, and its parts of GPUs. The kernel keeps the books, so they hold between all users and clusters.
 *
 * Each GPU is a range of bytes in a file that everybody may lock, one byte for each mebibyte. A job locks the whole
 * range, or as many bytes as its part has. The name of a socket tells the daemon of it (src/core/gpus.ts). The command
 * inherits both, so they last until its last process has ended.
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

/* Every machine has it, nobody can remove it, and no other program has a reason to lock it. */
#define LOCK_FILE "/dev/full"

enum {
	/* Out of the way of scripts, which use descriptors of up to two digits. */
	LOCK_DESCRIPTOR = 100,
	/* 4 TiB. */
	RANGE_BYTES = 1 << 22,
};

static int move_away(int descriptor)
{
	int moved = descriptor < 0 ? -1 : fcntl(descriptor, F_DUPFD, LOCK_DESCRIPTOR);
	if (moved < 0)
		return descriptor;
	close(descriptor);
	return moved;
}

/* 40 bits of the FNV-1a hash of its id choose the range of a GPU. */
static off_t find_range(const char *id)
{
	uint64_t hash = UINT64_C(0xcbf29ce484222325);
	for (; *id != '\0'; id += 1)
		hash = (hash ^ (uint8_t)*id) * UINT64_C(0x100000001b3);
	return (off_t)(hash % (UINT64_C(1) << 40)) * RANGE_BYTES;
}

/* Locks up to `wanted` bytes between `from` and `to`, around the locks of others. Returns how many. */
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
	off_t before = lock_bytes(file, from, lock.l_start, wanted);
	return before + lock_bytes(file, lock.l_start + lock.l_len, to, wanted - before);
}

static bool announce_lock(const char *id, unsigned part)
{
	/* An abstract name begins with NUL, and has none at its end. */
	struct sockaddr_un name = {.sun_family = AF_UNIX};
	struct timespec now;
	clock_gettime(CLOCK_BOOTTIME, &now);
	size_t room = sizeof name.sun_path - 1;
	size_t length = (size_t)snprintf(name.sun_path + 1, room, "dsh-gpu/%s/%u/%u/%d/%ld", id, part,
	                                 getuid(), getpid(), (long)now.tv_sec);
	errno = ENAMETOOLONG;
	int bound = length < room ? move_away(socket(AF_UNIX, SOCK_DGRAM, 0)) : -1;
	length += offsetof(struct sockaddr_un, sun_path) + 1;
	return bound >= 0 && bind(bound, (const struct sockaddr *)&name, (socklen_t)length) == 0;
}

/* `gpu` is ID/PART/ALL, in mebibytes; a part of 0 is the whole. EAGAIN: other jobs have too much of it. */
static bool hold_gpu(const char *gpu)
{
	char id[65];
	unsigned part, all;
	errno = EINVAL;
	if (sscanf(gpu, "%64[^/]/%7u/%7u", id, &part, &all) != 3 || part > all || all > RANGE_BYTES)
		return false;
	int file = move_away(open(LOCK_FILE, O_WRONLY));
	off_t from = find_range(id), wanted = part > 0 ? part : RANGE_BYTES;
	return file >= 0 && lock_bytes(file, from, from + (part > 0 ? all : wanted), wanted) == wanted &&
	       announce_lock(id, part);
}

bool hold_gpus(const struct command *command, struct failure *failure)
{
	for (size_t i = 0; i < command->gpu_count; i += 1) {
		if (hold_gpu(command->gpus[i]))
			continue;
		failure_set(failure, errno == EAGAIN ? FAILURE_NO_NODE : FAILURE_SPAWN_FAILED,
		            "cannot take %s: %s", command->gpus[i], strerror(errno));
		return false;
	}
	return true;
}
