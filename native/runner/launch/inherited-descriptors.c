/* Opens devices and placeholders, and arranges the command's descriptor table. */
#include "inherited-descriptors.h"

#include <fcntl.h>
#include <unistd.h>

#include "descriptors.h"

/* Opens a device or a placeholder. Returns -1 on failure. */
static int open_substitute(const struct inherited *inherited)
{
	const char *device = get_memory_device_path(inherited->origin);
	if (inherited->kind == INHERITED_DEVICE && device != NULL)
		return open(device, inherited->access_mode | O_CLOEXEC);
	/* O_PATH rules out I/O and locks, and a symbolic link cannot be reopened through /dev/fd. */
	return open("/proc/self", O_PATH | O_NOFOLLOW | O_CLOEXEC);
}

/* Moves a descriptor out of the way, if it is open. It may be a GPU lock, which the command must inherit. */
static bool vacate(int number, int *sources, size_t count, int *const needed[])
{
	int flags = fcntl(number, F_GETFD);
	if (flags < 0)
		return true;
	int moved = fcntl(number, flags & FD_CLOEXEC ? F_DUPFD_CLOEXEC : F_DUPFD, number);
	for (size_t i = 0; i < count; i += 1)
		if (sources[i] == number)
			sources[i] = moved;
	for (; moved >= 0 && *needed != NULL; needed += 1)
		if (**needed == number)
			**needed = moved;
	return moved >= 0;
}

bool place_inherited_descriptors(const struct command *command, const struct endpoints *ends,
                                 int *const needed[])
{
	int sources[INHERITED_MAX];
	size_t count = command->inherited_count;
	for (size_t i = 0; i < count; i += 1) {
		enum inherited_kind kind = command->inherited[i].kind;
		sources[i] = ends->command[STREAM_COUNT + i];
		if ((kind == INHERITED_DEVICE || kind == INHERITED_PLACEHOLDER) &&
		    (sources[i] = open_substitute(&command->inherited[i])) < 0)
			return false;
	}
	for (size_t i = 0; i < count; i += 1) {
		const struct inherited *inherited = &command->inherited[i];
		int number = (int)inherited->number;
		if (command->is_local && inherited->kind == INHERITED_PLACEHOLDER)
			continue;
		if (number != STDIN_FILENO && !vacate(number, sources, count, needed))
			return false;
		int source = inherited->kind == INHERITED_DUPLICATE ? (int)inherited->origin : sources[i];
		/* Without a source, or above this node's limit, the descriptor stays closed. */
		if (dup2(source, number) < 0)
			close(number);
	}
	return true;
}
