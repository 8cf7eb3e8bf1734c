/*
 * The directory check: a special command with which the agent examines one directory on this node.
 *
 * The agent must know whether a directory on this node is the caller's directory, or a different one with the
 * same path. So once per channel it compares the two nodes' filesystems
 * (src/agent/filesystem/mounts/shared-filesystems.ts). This shared filesystem check consists of several directory
 * checks. In one of them, for example, the runner looks for a sentinel file that the agent has created.
 *
 * The agent numbers its shared filesystem checks in increasing order, and that number is called the mount
 * generation. Each command carries the mount generation that it relies on.
 */
#ifndef DSH_DIRECTORY_CHECK_H
#define DSH_DIRECTORY_CHECK_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

/*
 * Runs a directory check: prints the device and inode numbers of the directory `arguments[0]`, and returns an
 * exit status.
 *
 * If `arguments[1]` names a sentinel file, the check fails unless that file exists. The check removes the file,
 * so that no command sees it. If `arguments[1]` is the empty string, the check also prints the architecture,
 * the boot ID, the node-local paths, the files of the GPU driver and the mount table.
 */
int describe_directory(char *const arguments[]);

/*
 * Tracks which mount generations are still valid. After a mount or unmount on this node, a path may lead to a
 * different filesystem, so all earlier generations expire. So they do when the GPU driver may have changed.
 */
struct mount_tracker {
	/* A descriptor for /proc/self/mountinfo, on which poll(2) reports mounts and unmounts. */
	int mountinfo;
	struct timespec library_cache_ctime;
	/* The newest generation that any command has carried. */
	uint64_t newest_generation;
	/* The oldest generation that is still valid. */
	uint64_t oldest_valid_generation;
};

/* Starts watching the mount table. */
void mount_tracker_open(struct mount_tracker *mount_tracker);
/*
 * Records that a command carries `mount_generation`, and returns whether that generation is still valid. A
 * mount or unmount invalidates the newest generation recorded so far, and all older ones.
 */
bool record_and_check_generation(struct mount_tracker *mount_tracker, uint64_t mount_generation);

#endif
