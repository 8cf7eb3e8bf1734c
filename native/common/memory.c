#include "memory.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "diagnostic.h"

int out_of_memory_status = EXIT_NOT_STARTED;

static void *insist(void *memory)
{
	if (memory == NULL) {
		complain("out of memory");
		_Exit(out_of_memory_status);
	}
	return memory;
}

void *allocate(size_t count, size_t bytes)
{
	return insist(calloc(count > 0 ? count : 1, bytes));
}

void *reallocate(void *memory, size_t count, size_t bytes)
{
	if (count > SIZE_MAX / bytes)
		return insist(NULL);
	return insist(realloc(memory, count > 0 ? count * bytes : bytes));
}

char *copy_text(const char *text)
{
	return insist(strdup(text));
}
