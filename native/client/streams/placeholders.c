/* Tells a file that the command may need from a lock or a leak, by its open flags and its locks. */
#include "placeholders.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "descriptors.h"
#include "request/command-paths.h"
#include "fields.generated.h"

/* The highest descriptor that every shell can redirect. Leaked descriptors are usually above it. */
enum { SHELL_DESCRIPTOR_MAX = 9 };

static bool holds_lock(int descriptor)
{
	char path[40], text[512];
	snprintf(path, sizeof path, "/proc/self/fdinfo/%d", descriptor);
	return strstr(read_small_file(AT_FDCWD, path, text, sizeof text), "\nlock:") != NULL;
}

/* Editors and terminals leak files that are open for reading or for appending, so those do not count. */
static bool is_writable_file(const struct input_file *file)
{
	return file->is_present && (file->flags & O_ACCMODE) != O_RDONLY && (file->flags & O_APPEND) == 0;
}

bool needs_local_node(const struct inherited_descriptor *entry, const struct options *options)
{
	const struct input_file *file = &entry->file;
	bool is_placeholder = entry->kind == INHERITED_PLACEHOLDER;
	/* A two-way pipe is a socket on the node, so it cannot be opened by its path either. */
	bool is_two_way = entry->directions == (INHERITED_INPUT | INHERITED_OUTPUT);
	if (is_placeholder || (is_two_way && S_ISFIFO(file->status.st_mode)))
		for (char **argument = options->command; *argument != NULL; argument += 1)
			if (get_named_descriptor(*argument) == file->descriptor)
				return true;
	/* A GPU job starts through a runner even on the local node, so staying there would not help. */
	bool may_stay = !options->is_recipe && options->allowed_nodes.count == 0 && options->gpus == 0 &&
	                options->gpu_memory_bytes == 0;
	return is_placeholder && may_stay && is_writable_file(file) && !holds_lock(file->descriptor);
}

int get_named_descriptor(const char *argument)
{
	int number;
	const char *path = get_argument_path(argument);
	if (sscanf(path, "/dev/fd/%9d", &number) == 1 || sscanf(path, "/proc/self/fd/%9d", &number) == 1)
		return number;
	return -1;
}

void put_descriptor_name(struct buffer *buffer, uint16_t tag, int descriptor)
{
	char link[32], target[256], name[sizeof target + 32];
	snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
	ssize_t length = readlink(link, target, sizeof target - 1);
	target[length > 0 ? length : 0] = '\0';
	snprintf(name, sizeof name, "%d (%s)", descriptor, target);
	put_text(buffer, tag, name);
}

/* EBADF alone is not enough, because dash's `read` takes it for the end of the file. */
void put_placeholder_names(struct buffer *buffer, uint16_t tag, const struct descriptor_table *table)
{
	for (size_t i = 0; i < table->count; i += 1) {
		const struct input_file *file = &table->entries[i].file;
		bool may_be_used = file->descriptor <= SHELL_DESCRIPTOR_MAX || is_writable_file(file);
		if (table->entries[i].kind == INHERITED_PLACEHOLDER && may_be_used &&
		    (file->flags & O_PATH) == 0 && !holds_lock(file->descriptor))
			put_descriptor_name(buffer, tag, file->descriptor);
	}
}
