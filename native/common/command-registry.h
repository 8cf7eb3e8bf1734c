/*
 * The command registry, which tells `dsh-files mount` to which command a process belongs. All processes of a
 * command descend from its supervisor (runner/supervisor.c), so it is enough to register supervisors.
 *
 * The registry is an empty file in the mount namespace, and an entry is an fcntl(2) lock on it: the lock's start
 * encodes the supervisor's PID, and its length is the command's ID. The kernel removes the entry when the
 * supervisor exits, so a reused PID is never mistaken for it.
 */
#ifndef DSH_COMMAND_REGISTRY_H
#define DSH_COMMAND_REGISTRY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The registry's name in /.dsh. */
#define COMMAND_REGISTRY_NAME "commands"

/*
 * Registers this process as the supervisor of command `id`, in place of any earlier command. The process must
 * have joined the mount namespace. Returns false and sets errno on failure.
 */
bool register_command(uint32_t id);
/* Removes the entry of this process, if it has one. */
void unregister_command(void);
/* Returns the ID of the command whose supervisor is `pid`, or 0. `registry` is a descriptor for the registry. */
uint32_t find_registered_command(int registry, pid_t pid);

#endif
