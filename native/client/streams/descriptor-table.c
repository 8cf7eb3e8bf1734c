/* Classifies the inherited descriptors, and encodes them. */
#include "descriptor-table.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/un.h>
#include <unistd.h>

#include "constants.generated.h"
#include "descriptors.h"
#include "fields.generated.h"
#include "memory.h"

static bool is_pipe_with_inode(int descriptor, ino_t inode)
{
	struct stat status;
	return fstat(descriptor, &status) == 0 && S_ISFIFO(status.st_mode) && status.st_ino == inode;
}

/*
 * Returns whether a file is the jobserver pipe that an environment variable names. make closes the pipe for
 * most recipes, but still names its numbers, which a recipe may then reuse.
 */
static bool is_jobserver(const char *variable, const struct stat *status)
{
	int reader, writer;
	for (const char *at = getenv(variable); at != NULL && (at = strstr(at, "--jobserver-")) != NULL;
	     at += 1)
		if (sscanf(at, "%*[^=]=%9d,%9d", &reader, &writer) == 2 &&
		    is_pipe_with_inode(reader, status->st_ino) && is_pipe_with_inode(writer, status->st_ino))
			return true;
	return false;
}

static bool has_named_unix_peer(int descriptor)
{
	struct sockaddr_un peer = {0};
	getpeername(descriptor, (struct sockaddr *)&peer, &(socklen_t){sizeof peer});
	return peer.sun_family == AF_UNIX && peer.sun_path[0] != '\0';
}

/* Returns whether a descriptor belongs to make's jobserver, or to an outer dsh that runs its command locally. */
static bool is_internal_descriptor(int descriptor, const struct stat *status)
{
	if (S_ISFIFO(status->st_mode))
		return is_jobserver("MAKEFLAGS", status) || is_jobserver("CARGO_MAKEFLAGS", status);
	return descriptor >= AGENT_SOCKET_DESCRIPTOR_MIN && has_named_unix_peer(descriptor);
}

/* Returns whether reading or writing `other` has the same effect as reading or writing `file`. */
static bool is_duplicate(const struct input_file *file, int other)
{
	struct stat status;
	if (fcntl(other, F_GETFL) != file->flags || fstat(other, &status) < 0 ||
	    status.st_dev != file->status.st_dev || status.st_ino != file->status.st_ino)
		return false;
	if (!file->is_present)
		return true;
	/* A file that was opened twice has two offsets. Containers may forbid kcmp(2). */
	long order = syscall(SYS_kcmp, getpid(), getpid(), KCMP_FILE, file->descriptor, other);
	if (order >= 0)
		return order == 0;
	/* Duplicates share this flag, which has no effect on a regular file. */
	fcntl(file->descriptor, F_SETFL, file->flags ^ O_NONBLOCK);
	bool is_shared = fcntl(other, F_GETFL) != file->flags;
	fcntl(file->descriptor, F_SETFL, file->flags);
	return is_shared;
}

static bool is_same_terminal(const struct input_file *file, int other)
{
	pid_t session = S_ISCHR(file->status.st_mode) ? tcgetsid(file->descriptor) : -1;
	return session > 0 && session == tcgetsid(other);
}

/* Returns a lower descriptor that the command can get in place of `file`, or -1. */
static int find_original(const struct descriptor_table *table, const struct input_file *file,
                         const struct options *options, uint8_t terminals)
{
	int access_mode = file->flags & O_ACCMODE;
	for (int other = STDERR_FILENO; other >= (options->has_null_stdin ? 1 : 0); other -= 1)
		if ((terminals >> other & 1) != 0 && is_same_terminal(file, other))
			return other;
	/* On the node, each standard stream has only one direction. */
	for (int other = STDOUT_FILENO; access_mode != O_RDONLY && other <= STDERR_FILENO; other += 1)
		if (is_duplicate(file, other))
			return other;
	if (!options->has_null_stdin && is_duplicate(file, STDIN_FILENO))
		return STDIN_FILENO;
	for (size_t i = 0; i < table->count; i += 1) {
		const struct input_file *other = &table->entries[i].file;
		if (table->entries[i].kind == INHERITED_STREAM &&
		    other->status.st_ino == file->status.st_ino && is_duplicate(file, other->descriptor))
			return other->descriptor;
	}
	return -1;
}

static bool is_connected_stream(int descriptor)
{
	int type = 0;
	struct sockaddr_storage peer;
	getsockopt(descriptor, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof type});
	return type == SOCK_STREAM &&
	       getpeername(descriptor, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) == 0;
}

static bool is_memory_device(const struct stat *status)
{
	return S_ISCHR(status->st_mode) && major(status->st_rdev) == 1 &&
	       get_memory_device_path(minor(status->st_rdev)) != NULL;
}

/* Returns the directions in which a descriptor can be relayed, or 0. */
static uint8_t find_directions(const struct input_file *file)
{
	int access_mode = file->flags & O_ACCMODE;
	uint8_t output = access_mode != O_RDONLY ? INHERITED_OUTPUT : 0;
	if ((file->flags & O_PATH) != 0)
		return 0;
	if (S_ISFIFO(file->status.st_mode) || is_connected_stream(file->descriptor))
		return access_mode != O_WRONLY ? output | INHERITED_INPUT : output;
	/* There is no way to peek at a terminal's input. */
	return S_ISCHR(file->status.st_mode) && isatty(file->descriptor) ? output : 0;
}

static void append_entry(struct descriptor_table *table, const struct inherited_descriptor *entry,
                         const struct options *options)
{
	table->entries = reallocate(table->entries, table->total_count + 1, sizeof *entry);
	table->entries[table->total_count++] = *entry;
	/* A detached job outlives its caller's descriptors. */
	if (table->count < INHERITED_MAX && !options->is_detached)
		table->count += 1;
}

static void add_descriptor(struct descriptor_table *table, int number, const struct options *options,
                           uint8_t terminals)
{
	struct inherited_descriptor entry = {.kind = INHERITED_PLACEHOLDER};
	struct stat status;
	if (fstat(number, &status) < 0 || is_internal_descriptor(number, &status))
		return;
	input_file_inspect(&entry.file, number, &status);
	if (is_memory_device(&status)) {
		entry.kind = INHERITED_DEVICE;
		entry.origin = (int)minor(status.st_rdev);
	} else if ((entry.origin = find_original(table, &entry.file, options, terminals)) >= 0)
		entry.kind = INHERITED_DUPLICATE;
	else if ((entry.directions = find_directions(&entry.file)) != 0)
		entry.kind = INHERITED_STREAM;
	append_entry(table, &entry, options);
}

void inspect_standard_input(struct descriptor_table *table, const struct stat *status,
                            const struct options *options)
{
	struct inherited_descriptor entry = {.kind = INHERITED_STREAM, .directions = INHERITED_INPUT};
	input_file_inspect(&entry.file, STDIN_FILENO, status);
	/* A detached job's stdin is the channel to its job service, which nobody else reads. */
	if (!options->is_detached && find_directions(&entry.file) & INHERITED_INPUT)
		append_entry(table, &entry, options);
}

bool has_standard_input(const struct descriptor_table *table)
{
	return table->count > 0 && table->entries[0].file.descriptor == STDIN_FILENO;
}

void inspect_descriptors(struct descriptor_table *table, const struct options *options, uint8_t terminals)
{
	/* opendir(3) would map and unmap memory, which is a measurable part of a short command. */
	struct dirent entries[2];
	int directory = open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	for (long length; (length = syscall(SYS_getdents64, directory, entries, sizeof entries)) > 0;)
		for (long at = 0; at < length;) {
			const struct dirent *entry = (const void *)((const char *)entries + at);
			int number = atoi(entry->d_name);
			at += entry->d_reclen;
			/* The descriptors that this process has opened are all close-on-exec. */
			if (number > STDERR_FILENO && fcntl(number, F_GETFD) == 0)
				add_descriptor(table, number, options, terminals);
		}
	if (directory >= 0)
		close(directory);
}

void put_descriptors(struct buffer *buffer, const struct descriptor_table *table)
{
	for (size_t i = 0; i < table->count; i += 1) {
		const struct inherited_descriptor *entry = &table->entries[i];
		struct inherited inherited = {
			.kind = (uint8_t)entry->kind,
			.directions = entry->directions,
			.number = (uint32_t)entry->file.descriptor,
			.origin = (uint32_t)entry->origin,
			.access_mode = (uint8_t)(entry->file.flags & O_ACCMODE),
		};
		put_command_inherited(buffer, inherited);
	}
}

static void put_proc_facts(struct buffer *buffer, int descriptor)
{
	char path[40], target[256], info[512];
	if (*read_descriptor_link(descriptor, target, sizeof target) != '\0')
		put_descriptor_target(buffer, target);
	snprintf(path, sizeof path, "/proc/self/fdinfo/%d", descriptor);
	read_small_file(AT_FDCWD, path, info, sizeof info);
	put_descriptor_holds_lock(buffer, strstr(info, "\nlock:") != NULL);
}

void put_descriptor_facts(struct buffer *buffer, const struct descriptor_table *table)
{
	/* Standard input never keeps a command local. */
	for (size_t i = has_standard_input(table) ? 1 : 0; i < table->total_count; i += 1) {
		const struct inherited_descriptor *entry = &table->entries[i];
		const struct input_file *file = &entry->file;
		bool is_two_way = entry->directions == (INHERITED_INPUT | INHERITED_OUTPUT);
		bool is_writable = (file->flags & O_ACCMODE) != O_RDONLY && (file->flags & O_APPEND) == 0;
		size_t field = open_field(buffer, REQUEST_TAG_DESCRIPTORS);
		put_descriptor_number(buffer, (uint64_t)file->descriptor);
		put_descriptor_is_placeholder(buffer, entry->kind == INHERITED_PLACEHOLDER);
		put_descriptor_is_omitted(buffer, i >= table->count);
		put_descriptor_is_two_way_pipe(buffer, is_two_way && S_ISFIFO(file->status.st_mode));
		put_descriptor_is_writable_file(buffer, file->is_present && is_writable);
		put_descriptor_is_path_only(buffer, (file->flags & O_PATH) != 0);
		put_proc_facts(buffer, file->descriptor);
		close_field(buffer, field);
	}
}
