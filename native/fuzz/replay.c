/*
 * Runs a fuzz target on given inputs, for compilers that lack libFuzzer. Standard input carries the inputs, each
 * preceded by its length (4 bytes, big-endian).
 */
#include <stdio.h>
#include <stdlib.h>

#include "bytes.h"
#include "fuzz.h"
#include "memory.h"

int main(int argc, char *argv[])
{
	uint8_t header[4];
	unsigned count = 0;
	LLVMFuzzerInitialize(&argc, &argv);
	for (; fread(header, sizeof header, 1, stdin) == 1; count += 1) {
		size_t length = read_u32(header);
		/* The memory has exactly the input's length, so that the sanitizer notices a read past the end. */
		uint8_t *input = allocate(length, 1);
		if (fread(input, 1, length, stdin) != length)
			return 1;
		LLVMFuzzerTestOneInput(input, length);
		free(input);
	}
	printf("%u inputs\n", count);
	return 0;
}
