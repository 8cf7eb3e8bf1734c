/*
 * Allocation functions that exit instead of returning NULL. The runner's memory use is bounded, so a failure
 * means that the node is out of memory. Exiting is safe: each supervisor sees its socket to the runner close,
 * and terminates its command.
 */
#ifndef DSH_MEMORY_H
#define DSH_MEMORY_H

#include <stddef.h>

/*
 * The exit status after a failed allocation: EXIT_NOT_STARTED at first. The client changes it to EXIT_LOST once
 * the command may have run.
 */
extern int out_of_memory_status;

/* Returns a zeroed array of `count` elements of `bytes` each. The caller frees it. */
void *allocate(size_t count, size_t bytes);
/* Resizes `memory` to `count` elements of `bytes` each, like reallocarray(3). New space is not zeroed. */
void *reallocate(void *memory, size_t count, size_t bytes);
/* Returns a copy of `length` bytes. The caller frees it. */
void *copy_bytes(const void *bytes, size_t length);
/* Returns a copy of `text`. The caller frees it. */
char *copy_string(const char *text);
/* Returns a new argument vector: `first`, followed by the NULL-terminated `rest`. The strings are not copied. */
char **prepend_arguments(char *const first[], size_t first_count, char *const rest[]);

/* Allocations that are freed together. A zeroed struct is empty. */
struct arena {
	void **blocks;
	size_t count;
};

/* Returns a zeroed array as allocate does, which arena_free frees. */
void *arena_allocate(struct arena *arena, size_t count, size_t bytes);
/* Frees all of an arena's memory. The arena must not be used again. */
void arena_free(struct arena *arena);

#endif
