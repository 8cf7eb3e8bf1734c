/*
 * The command registry, which tells `dsh-files mount` to which command a process belongs. All processes of a
 * command descend from its supervisor (runner/supervisor/supervisor.c), so it is enough to register supervisors.
 *
 * The registry is a file in the mount namespace, and an entry is an fcntl(2) lock on it: the lock's start
 * encodes the supervisor's PID, and its length is the command's ID with flags. The kernel removes the entry when the
 * supervisor exits, so a reused PID is never mistaken for it.
 *
 * In the other direction, `dsh-files mount` locks the byte at a command's ID to hold back the report of its exit.
 * It also publishes the latest sync point (fs/server/session/control.c) as the length of a lock.
 */
#ifndef DSH_COMMAND_REGISTRY_H
#define DSH_COMMAND_REGISTRY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The registry's name in /.dsh. */
#define COMMAND_REGISTRY_NAME "commands"
/*
 * The name of the flush socket, a stream socket next to the registry. Before a command with redirected output
 * starts, the runner connects and sends its 32-bit ID. `dsh-files mount` then sends one byte at a time to
 * request a flush. The runner responds with 32 bits: 0 once all output so far is in its file, or 1 if some is
 * lost.
 */
#define FLUSH_SOCKET_NAME "output"

/* The flag of a command that has exited by itself, so that its daemons will keep running. */
#define COMMAND_EXITED (UINT32_C(1) << 30)
/* The flag of a command whose outcome no longer matters, and whose processes are about to be killed. */
#define COMMAND_CANCELED (UINT32_C(1) << 31)
#define COMMAND_ID_MASK (COMMAND_EXITED - 1)

/* Whether changes that a command's killed processes have made are still on their way to the caller's disk. */
enum changes_in_flight {
	CHANGES_NONE,
	CHANGES_IN_FLIGHT,
	/* The changes wait for a disk that does not respond. */
	CHANGES_BLOCKED,
};

/*
 * Registers this process as the supervisor of command `id`, in place of any earlier command. The process must
 * have joined the mount namespace. Returns false and sets errno on failure.
 */
bool register_command(uint32_t id);
/* Adds a flag to the entry of this process, if it has one. */
void flag_command(uint32_t flag);
/*
 * Records that the processes which remain in this supervisor's session may keep running, like daemons. The mark is a
 * byte of the file rather than a flag, because it must outlast the supervisor.
 */
void release_leftovers(void);
/* Returns whether the supervisor of command `id` has called release_leftovers. */
bool has_released_leftovers(int registry, uint32_t id);
/* Removes the entry of this process, if it has one. */
void unregister_command(void);
/* Returns the ID and flags of the command whose supervisor is `pid`, or 0. `registry` is a descriptor for the registry. */
uint32_t find_registered_command(int registry, pid_t pid);
/* Publishes the state of a command's changes. Only `dsh-files mount` calls this function. */
void set_changes_in_flight(int registry, uint32_t id, enum changes_in_flight state);
/* Returns that state for the command of this process. */
enum changes_in_flight get_changes_in_flight(void);
/* Publishes that the kernel has processed the invalidations before a sync point. Only `dsh-files mount` calls this. */
void publish_sync_point(int registry, uint32_t sync_point);
/* Returns true if this or a later sync point has been published. The process must have registered a command. */
bool is_sync_point_reached(uint32_t sync_point);

#endif
