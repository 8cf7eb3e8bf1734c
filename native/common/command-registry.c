/* Implements the command registry with byte-range locks. */
#include "command-registry.h"

#include <fcntl.h>
#include <unistd.h>

static struct flock entry_of(pid_t pid, uint32_t id)
{
	return (struct flock){
		.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = (off_t)pid << 32, .l_len = id};
}

bool register_command(uint32_t id)
{
	/* Closing the file removes the previous entry. */
	static int registry = -1;
	if (registry >= 0)
		close(registry);
	registry = open("/.dsh/" COMMAND_REGISTRY_NAME, O_WRONLY | O_CLOEXEC);
	struct flock entry = entry_of(getpid(), id);
	return registry >= 0 && fcntl(registry, F_SETLK, &entry) == 0;
}

uint32_t find_registered_command(int registry, pid_t pid)
{
	struct flock entry = entry_of(pid, 1);
	return fcntl(registry, F_GETLK, &entry) == 0 && entry.l_type != F_UNLCK ? (uint32_t)entry.l_len : 0;
}
