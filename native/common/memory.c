/* Wraps the C allocator so that a failed allocation exits with a message. */
#include "memory.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "diagnostic.h"

int out_of_memory_status = EXIT_NOT_STARTED;

static void *check_allocation(void *memory)
{
	if (memory == NULL) {
		print_diagnostic("out of memory");
		_Exit(out_of_memory_status);
	}
	return memory;
}

void *allocate(size_t count, size_t bytes)
{
	return check_allocation(calloc(count > 0 ? count : 1, bytes));
}

void *reallocate(void *memory, size_t count, size_t bytes)
{
	if (count > SIZE_MAX / bytes)
		return check_allocation(NULL);
	return check_allocation(realloc(memory, count > 0 ? count * bytes : bytes));
}

void *copy_bytes(const void *bytes, size_t length)
{
	return memcpy(reallocate(NULL, length, 1), bytes, length);
}

char *copy_string(const char *text)
{
	return check_allocation(strdup(text));
}

char **prepend_arguments(char *const first[], size_t first_count, char *const rest[])
{
	size_t count = 0;
	while (rest[count] != NULL)
		count += 1;
	char **all = allocate(first_count + count + 1, sizeof *all);
	memcpy(all, first, first_count * sizeof *all);
	memcpy(all + first_count, rest, count * sizeof *all);
	return all;
}

void *arena_allocate(struct arena *arena, size_t count, size_t bytes)
{
	arena->blocks = reallocate(arena->blocks, arena->count + 1, sizeof *arena->blocks);
	return arena->blocks[arena->count++] = allocate(count, bytes);
}

void arena_free(struct arena *arena)
{
	for (size_t i = 0; i < arena->count; i += 1)
		free(arena->blocks[i]);
	free(arena->blocks);
}
