/* Reopens or copies inherited files as for stdin (input-file.h), and arranges the command's descriptor table. */
#include "inherited-files.h"

#include <fcntl.h>
#include <unistd.h>

#include "command-registry.h"
#include "descriptors.h"
#include "input-file.h"
#include "mount-kind.h"

static bool can_write(const struct inherited *inherited)
{
	const struct input_file *file = &inherited->file;
	/* On a network filesystem, appends from several nodes overwrite each other, so the client must do them. */
	if (file->flags == (O_WRONLY | O_APPEND) && inherited->directions != 0) {
		enum mount_kind mount = mount_kind_of_path(file->path);
		if (mount == MOUNT_NFS || mount == MOUNT_NETWORK)
			return false;
	}
	int opened = open(file->path, file->flags | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	return opened >= 0 && close(opened) == 0;
}

/*
 * The export policy's refusals must not be reported, because the command may never use the file. But a handle for
 * writing must belong to the command, so that a lost write fails it.
 */
static bool open_file(const struct command *command, struct inherited *inherited)
{
	struct input_file *file = &inherited->file;
	bool is_forwarded = command->namespace_pid != 0, is_read_only = (file->flags & O_ACCMODE) == O_RDONLY;
	if (is_forwarded)
		unregister_command();
	if (is_read_only)
		inherited->opened = open_input_file(file, &inherited->method);
	else if (file->path != NULL && !can_write(inherited))
		file->path = NULL;
	if (is_forwarded && !register_command(command->id))
		return false;
	if (!is_read_only)
		inherited->opened = open_input_file(file, &inherited->method);
	return true;
}

bool open_inherited_files(const struct command *command, struct endpoints *ends)
{
	for (size_t i = 0; i < command->inherited_count; i += 1) {
		struct inherited *inherited = &command->inherited[i];
		const char *device = get_memory_device_path((unsigned)inherited->origin);
		if (inherited->kind == INHERITED_DEVICE && device != NULL)
			ends->command[STREAM_COUNT + i] = open(device, inherited->file.flags | O_CLOEXEC);
		else if (inherited->kind == INHERITED_FILE && !open_file(command, inherited))
			return false;
	}
	return true;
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
	for (size_t i = 0; i < count; i += 1)
		sources[i] = command->inherited[i].opened >= 0 ? command->inherited[i].opened
		                                               : ends->command[STREAM_COUNT + i];
	for (size_t i = 0; i < count; i += 1) {
		const struct inherited *inherited = &command->inherited[i];
		if (!vacate(inherited->number, sources, count, needed))
			return false;
		int source = inherited->kind == INHERITED_DUPLICATE ? inherited->origin : sources[i];
		/* Without a source, or above this node's limit, the descriptor stays closed. */
		if (dup2(source, inherited->number) < 0)
			close(inherited->number);
	}
	return true;
}
