/* Implements the command registry with byte-range locks. */
#include "command-registry.h"

#include <fcntl.h>
#include <unistd.h>

#include "descriptors.h"
#include "write-barrier.h"

/* The start of the lock for sync points, which lies between the commands' bytes and the supervisors' entries. */
static const off_t sync_points_start = (off_t)1 << 31;

/* The descriptor through which this process holds its lock, and the lock's length. */
static int own_entry = -1;
static uint32_t own_value;

static struct flock entry_of(pid_t pid, uint32_t id)
{
	return (struct flock){
		.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = (off_t)pid << 32, .l_len = id};
}

bool register_command(uint32_t id)
{
	unregister_command();
	own_entry = open("/.dsh/" COMMAND_REGISTRY_NAME, O_RDWR | O_CLOEXEC);
	own_value = id;
	struct flock entry = entry_of(getpid(), id);
	return own_entry >= 0 && fcntl(own_entry, F_SETLK, &entry) == 0;
}

void flag_command(uint32_t flag)
{
	/* The kernel merges the longer lock with the existing one, so the entry is never missing. */
	struct flock entry = entry_of(getpid(), own_value |= flag);
	if (own_entry >= 0)
		fcntl(own_entry, F_SETLK, &entry);
}

static off_t release_mark_of(uint32_t id)
{
	return (off_t)sizeof(struct write_sequences) + id;
}

void release_leftovers(void)
{
	if (own_entry >= 0)
		(void)!pwrite(own_entry, "\1", 1, release_mark_of(own_value & COMMAND_ID_MASK));
}

bool has_released_leftovers(int registry, uint32_t id)
{
	char mark = 0;
	return pread(registry, &mark, 1, release_mark_of(id)) == 1 && mark != 0;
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

void set_changes_in_flight(int registry, uint32_t id, enum changes_in_flight state)
{
	static const short types[] = {
		[CHANGES_NONE] = F_UNLCK, [CHANGES_IN_FLIGHT] = F_WRLCK, [CHANGES_BLOCKED] = F_RDLCK};
	fcntl(registry, F_SETLK, &(struct flock){.l_type = types[state], .l_start = id, .l_len = 1});
}

enum changes_in_flight get_changes_in_flight(void)
{
	struct flock byte = {.l_type = F_WRLCK, .l_start = own_value & COMMAND_ID_MASK, .l_len = 1};
	if (own_entry < 0 || fcntl(own_entry, F_GETLK, &byte) < 0 || byte.l_type == F_UNLCK)
		return CHANGES_NONE;
	return byte.l_type == F_WRLCK ? CHANGES_IN_FLIGHT : CHANGES_BLOCKED;
}

void publish_sync_point(int registry, uint32_t sync_point)
{
	struct flock range = {.l_type = F_WRLCK, .l_start = sync_points_start, .l_len = sync_point + 1};
	fcntl(registry, F_SETLK, &range);
}

bool is_sync_point_reached(uint32_t sync_point)
{
	struct flock byte = {.l_type = F_WRLCK, .l_start = sync_points_start + sync_point, .l_len = 1};
	return fcntl(own_entry, F_GETLK, &byte) == 0 && byte.l_type != F_UNLCK;
}
