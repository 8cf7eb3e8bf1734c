/* The entry points of a fuzz target, as libFuzzer defines them. replay.c calls them without libFuzzer. */
#ifndef DSH_FUZZ_H
#define DSH_FUZZ_H

#include <stddef.h>
#include <stdint.h>

/* Prepares the target. It is called once, while the process has one thread. Returns 0. */
int LLVMFuzzerInitialize(int *argc, char ***argv);
/* Runs one input, and aborts the process on a finding. Returns 0. */
int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);
/* Mutates an input in place, and returns its new length. A target need not define this function. */
size_t LLVMFuzzerCustomMutator(uint8_t *bytes, size_t length, size_t capacity, unsigned seed);

/* Reads every byte of a value, so that the sanitizer checks its bounds. */
static inline void touch(const void *bytes, size_t length)
{
	for (const volatile char *at = bytes; length > 0; length -= 1)
		(void)*at++;
}

#endif
