/* Maps and locks the state of a watch group. */
#include "watch-group.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "server/runtime/ledger.h"

/* The agent's descriptors, which follow those of operations/file-blocks.c. */
enum { MEMORY_DESCRIPTOR = 6, INOTIFY_DESCRIPTOR, BELL_DESCRIPTOR, LEDGER_DESCRIPTOR };
enum { PART_COUNT = 3 };

int join_watch_group(struct watch_group *group)
{
	const size_t bytes = PART_COUNT * (size_t)GROUP_PART_BYTES_MAX;
	/* The agent's seal tells the file from any other that has its number. */
	bool is_shared =
		(fcntl(MEMORY_DESCRIPTOR, F_GET_SEALS) & (F_SEAL_SHRINK | F_SEAL_SEAL)) == F_SEAL_SHRINK &&
		ftruncate(MEMORY_DESCRIPTOR, (off_t)bytes) == 0;
	for (int each = MEMORY_DESCRIPTOR; is_shared && each <= LEDGER_DESCRIPTOR; each += 1)
		fcntl(each, F_SETFD, FD_CLOEXEC);
	group->memory = is_shared ? MEMORY_DESCRIPTOR : -1;
	group->inotify = is_shared ? INOTIFY_DESCRIPTOR : -1;
	group->bell = is_shared ? BELL_DESCRIPTOR : -1;
	group->ledger = is_shared ? LEDGER_DESCRIPTOR : open_ledger();

	int flags = MAP_NORESERVE | (is_shared ? MAP_SHARED : MAP_PRIVATE | MAP_ANONYMOUS);
	char *state = mmap(NULL, bytes, PROT_READ | PROT_WRITE, flags, group->memory, 0);
	if (state == MAP_FAILED)
		return errno;
	group->log = (void *)state;
	group->holders = (void *)(state + GROUP_PART_BYTES_MAX);
	group->usage = (void *)(state + 2 * GROUP_PART_BYTES_MAX);
	return 0;
}

static void set_lock(const struct watch_group *group, short type)
{
	struct flock lock = {.l_type = type};
	while (group->memory >= 0 && fcntl(group->memory, F_SETLKW, &lock) < 0)
		/* The kernel takes the threads of a process for one owner, and so may see a deadlock that is none. */
		if (errno != EINTR)
			usleep(1000);
}

void lock_watch_group(struct watch_group *group)
{
	pthread_mutex_lock(&group->lock);
	set_lock(group, F_WRLCK);
}

void unlock_watch_group(struct watch_group *group)
{
	set_lock(group, F_UNLCK);
	pthread_mutex_unlock(&group->lock);
}
