/* Implements the command registry with byte-range locks. */
#include "command-registry.h"

#include <fcntl.h>
#include <unistd.h>

#include "descriptors.h"

/* The descriptor through which this process holds its lock. */
static int own_entry = -1;

static struct flock entry_of(pid_t pid, uint32_t id)
{
	return (struct flock){
		.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = (off_t)pid << 32, .l_len = id};
}

bool register_command(uint32_t id)
{
	unregister_command();
	own_entry = open("/.dsh/" COMMAND_REGISTRY_NAME, O_WRONLY | O_CLOEXEC);
	struct flock entry = entry_of(getpid(), id);
	return own_entry >= 0 && fcntl(own_entry, F_SETLK, &entry) == 0;
}

void unregister_command(void)
{
	close_descriptor(&own_entry);
}

uint32_t find_registered_command(int registry, pid_t pid)
{
	struct flock entry = entry_of(pid, 1);
	return fcntl(registry, F_GETLK, &entry) == 0 && entry.l_type != F_UNLCK ? (uint32_t)entry.l_len : 0;
}
