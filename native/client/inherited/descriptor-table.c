/* Classifies the inherited descriptors, and encodes them. */
#include "descriptor-table.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "bytes.h"
#include "descriptor-uses.h"
#include "descriptors.h"
#include "memory.h"
#include "request/fields.h"

/* A copy is sent even if the command never reads it, so only small files get one. */
enum { COPY_BYTES_MAX = 16 * 1024 };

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
		if (other->status.st_ino == file->status.st_ino && is_duplicate(file, other->descriptor))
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

/* Returns true for a file in /proc or /sys that cannot be read, for example because its process has exited. */
static bool is_unreadable(const struct input_file *file)
{
	return file->status.st_blocks == 0 && poll(&(struct pollfd){file->descriptor, POLLIN, 0}, 1, 0) > 0 &&
	       pread(file->descriptor, &(char){0}, 1, file->offset) < 0;
}

/* Chooses how the command gets a regular file. A stream has one direction, because it cannot share an offset. */
static void plan_file(struct inherited_descriptor *entry, char *const argv[])
{
	const struct input_file *file = &entry->file;
	int access_mode = file->flags & O_ACCMODE;
	entry->is_locked = get_held_lock(file->descriptor) == F_WRLCK;
	bool is_lock_file = !entry->is_locked && looks_like_lock_file(file);
	int uses = find_descriptor_uses(argv, file->descriptor);
	bool is_named = (uses & USE_PATH) != 0;
	/*
	 * Writers with their own offsets would overwrite each other. Appending is safe, but opening for it costs round
	 * trips. And a reopened file would wait for the caller's own lock.
	 */
	bool prefers_stream =
		entry->is_locked || (access_mode == O_WRONLY && ((file->flags & O_APPEND) == 0 || uses == 0));
	entry->should_reopen = access_mode == O_RDWR || is_lock_file || is_named || !prefers_stream;
	if (access_mode == O_RDWR)
		entry->directions =
			file->offset < file->status.st_size || is_named ? INHERITED_INPUT : INHERITED_OUTPUT;
	/* A pipe would swallow a lock, or a write through /dev/fd. */
	if (is_lock_file || (access_mode == O_RDWR && is_named && file->status.st_size > COPY_BYTES_MAX))
		entry->directions = 0;
	/* The error would fail even a command that ignores the descriptor. */
	if (entry->directions == INHERITED_INPUT && uses == 0 && is_unreadable(file))
		entry->directions = 0;
}

/* Sets how the command gets a descriptor that is not a duplicate. Returns false if there is no way. */
static bool classify(struct inherited_descriptor *entry, char *const argv[])
{
	const struct input_file *file = &entry->file;
	mode_t mode = file->status.st_mode;
	int access_mode = file->flags & O_ACCMODE;
	entry->kind = file->is_present || S_ISDIR(mode) ? INHERITED_FILE : INHERITED_STREAM;
	entry->directions = (uint8_t)((access_mode != O_WRONLY ? INHERITED_INPUT : 0) |
	                              (access_mode != O_RDONLY ? INHERITED_OUTPUT : 0));
	if (file->is_present)
		plan_file(entry, argv);
	else if (S_ISDIR(mode)) {
		entry->directions = 0;
		entry->should_reopen = true;
	} else if (S_ISCHR(mode)) {
		/* There is no way to peek at a terminal's input. */
		entry->directions &= INHERITED_OUTPUT;
		return entry->directions != 0 && isatty(file->descriptor);
	} else
		return (file->flags & O_PATH) == 0 &&
		       (S_ISFIFO(mode) || is_connected_stream(file->descriptor));
	return true;
}

/* Records an obstacle if the arguments show that the command needs more of a descriptor than it would get. */
static void check_uses(struct descriptor_table *table, const struct inherited_descriptor *entry,
                       bool is_passed, char *const argv[])
{
	int number = entry->file.descriptor, uses = find_descriptor_uses(argv, number);
	/* A two-way stream is a socket on the node, and open(2) fails for a socket. */
	bool is_two_way = entry->directions == (INHERITED_INPUT | INHERITED_OUTPUT);
	if (uses & USE_LOCK)
		snprintf(
			table->obstacle, sizeof table->obstacle,
			"a lock on descriptor %d cannot be shared with another node; run flock outside dsh, or give it a file name",
			number);
	else if (is_passed ? is_two_way && (uses & USE_PATH) && S_ISFIFO(entry->file.status.st_mode)
	                   : uses != 0)
		snprintf(
			table->obstacle, sizeof table->obstacle,
			"descriptor %d cannot be passed to another node; open it inside the command, or run the command locally",
			number);
}

static void add_descriptor(struct descriptor_table *table, int number, const struct options *options,
                           uint8_t terminals)
{
	struct inherited_descriptor entry = {.kind = INHERITED_DUPLICATE};
	struct stat status;
	if (fstat(number, &status) < 0 || is_internal_descriptor(number, &status))
		return;
	input_file_inspect(&entry.file, number, &status);
	bool is_passed = table->count < INHERITED_MAX;
	if (S_ISCHR(status.st_mode) && major(status.st_rdev) == 1 &&
	    get_memory_device_path(minor(status.st_rdev)) != NULL) {
		entry.kind = INHERITED_DEVICE;
		entry.origin = (int)minor(status.st_rdev);
	} else if ((entry.origin = find_original(table, &entry.file, options, terminals)) < 0)
		is_passed = is_passed && classify(&entry, options->command);
	check_uses(table, &entry, is_passed, options->command);
	if (!is_passed)
		return;
	table->entries = reallocate(table->entries, table->count + 1, sizeof entry);
	table->entries[table->count++] = entry;
}

void inspect_descriptors(struct descriptor_table *table, const struct options *options, uint8_t terminals)
{
	/* A recipe command that uses a descriptor runs locally, and a detached job outlives its caller's. */
	if (options->is_recipe || options->is_detached || options->hands_over_detached_job)
		return;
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

static void put_indexed(struct buffer *buffer, uint16_t tag, size_t index, const void *bytes, size_t length)
{
	size_t field = open_field(buffer, tag);
	buffer_append(buffer, &(uint8_t){(uint8_t)index}, 1);
	buffer_append(buffer, bytes, length);
	close_field(buffer, field);
}

void put_descriptors(struct buffer *buffer, const struct descriptor_table *table)
{
	static uint8_t content[COPY_BYTES_MAX + 1];
	for (size_t i = 0; i < table->count; i += 1) {
		const struct inherited_descriptor *entry = &table->entries[i];
		const struct input_file *file = &entry->file;
		uint8_t bytes[INHERITED_BYTES] = {(uint8_t)entry->kind, entry->directions};
		write_u32(bytes + 2, (uint32_t)file->descriptor);
		write_u32(bytes + 6, (uint32_t)entry->origin);
		encode_input_file(file, bytes + 10);
		put_bytes(buffer, TAG_INHERITED, bytes, sizeof bytes);
		/* Files in /proc claim to be empty, and reading some of them blocks. */
		if (entry->kind != INHERITED_FILE || entry->directions != INHERITED_INPUT ||
		    file->status.st_size > COPY_BYTES_MAX || has_unknown_size(file))
			continue;
		ssize_t length = pread(file->descriptor, content, sizeof content, 0);
		if (length == file->status.st_size)
			put_indexed(buffer, TAG_INHERITED_COPY, i, content, (size_t)length);
	}
}

void put_descriptor_paths(struct buffer *buffer, uint16_t tag, const struct descriptor_table *table)
{
	char path[PATH_MAX];
	for (size_t i = 0; i < table->count; i += 1)
		if (table->entries[i].should_reopen && find_input_path(&table->entries[i].file, path))
			put_indexed(buffer, tag, i, path, strlen(path));
}
