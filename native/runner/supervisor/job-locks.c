/*
 * Locks the CPUs, memory and GPUs that are reserved for a command (node-locks.h).
 *
 * A job gets either a whole GPU or a share (a fractional GPU), which is part of the GPU's memory. It locks the
 * GPU's whole range, or one unit for each MiB of its share. The command inherits the descriptors of these locks,
 * so they last until the command's last process exits. src/core/gpus.ts reads their advertisements.
 */
#include "job-locks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "constants.generated.h"
#include "node-locks.h"
#include "resource-locks.h"

/* The supervisor's own descriptors for the GPU locks: a lock file and an advertisement for each. */
static int gpu_descriptors[2 * GPUS_MAX];
static size_t gpu_descriptor_count;

static bool pass_to_command(int descriptor)
{
	return descriptor >= 0 && fcntl(descriptor, F_SETFD, 0) == 0;
}

/* Returns `descriptor`, after recording it for release_gpu_locks. */
static int track_gpu_descriptor(int descriptor)
{
	if (descriptor >= 0 && gpu_descriptor_count < 2 * GPUS_MAX)
		gpu_descriptors[gpu_descriptor_count++] = descriptor;
	return descriptor;
}

/*
 * Locks one GPU or GPU share. `gpu` has the form ID/SHARE/TOTAL, where SHARE and TOTAL are amounts of GPU
 * memory in MiB, and a SHARE of 0 means the whole GPU. Returns false with errno set to EAGAIN if other jobs
 * have locked too much of the GPU.
 */
static bool lock_gpu(const char *gpu)
{
	char id[65], name[96];
	unsigned share_mib, total_mib;
	errno = EINVAL;
	if (sscanf(gpu, "%64[^/]/%7u/%7u", id, &share_mib, &total_mib) != 3 || share_mib > total_mib ||
	    total_mib > LOCK_RANGE_BYTES)
		return false;
	snprintf(name, sizeof name, GPU_LOCK_PREFIX "%s/%u", id, share_mib);
	int file = track_gpu_descriptor(open_lock_file());
	off_t wanted = share_mib > 0 ? share_mib : LOCK_RANGE_BYTES;
	return pass_to_command(file) &&
	       lock_units(file, id, wanted, share_mib > 0 ? total_mib : wanted) == wanted &&
	       pass_to_command(track_gpu_descriptor(advertise_lock(name)));
}

/* Keeps `dshctl clean` from deleting a storage. Fails if that has come first, and has moved the file away. */
static bool lock_storage(const char *path)
{
	int file = open(path, O_RDONLY | O_CLOEXEC);
	return pass_to_command(file) && flock(file, LOCK_SH) == 0 && access(path, F_OK) == 0;
}

bool acquire_locks(const struct command *command, struct failure *failure)
{
	for (size_t i = 0; i < command->storage_lock_count; i += 1) {
		if (lock_storage(command->storage_locks[i]))
			continue;
		failure_set(failure, FAILURE_NO_DIRECTORY, "cannot lock %s: %s", command->storage_locks[i],
		            strerror(errno));
		return false;
	}
	if (command->resource_lock != NULL && !acquire_resource_lock(command->resource_lock)) {
		failure_set(failure, FAILURE_NO_NODE, "other jobs hold the requested CPUs or memory");
		return false;
	}
	for (size_t i = 0; i < command->gpu_count; i += 1) {
		if (lock_gpu(command->gpus[i]))
			continue;
		failure_set(failure, errno == EAGAIN ? FAILURE_NO_NODE : FAILURE_SPAWN_FAILED,
		            "cannot lock GPU %s: %s", command->gpus[i], strerror(errno));
		return false;
	}
	return true;
}

void release_gpu_locks(void)
{
	while (gpu_descriptor_count > 0)
		close(gpu_descriptors[--gpu_descriptor_count]);
}
