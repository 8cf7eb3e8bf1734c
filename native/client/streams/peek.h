/*
 * Reads pipes and sockets without consuming their data, and later consumes what the remote command has read.
 * No function blocks, or changes the flags of a descriptor, which other processes share.
 */
#ifndef DSH_PEEK_H
#define DSH_PEEK_H

#include "input-file.h"

/* Copies the first bytes of a pipe or a socket. The result is as for read(2). */
ssize_t peek_input(const struct input_file *input, uint8_t *bytes, size_t length);
/* Removes `expected` from the front. Returns false if another process has read those bytes in the meantime. */
bool consume_input(const struct input_file *input, const uint8_t *expected, size_t length);
/* Returns a descriptor that becomes readable each time that data or EOF arrives on `input`, or -1. */
int watch_arrivals(int input);
/* Makes a result of watch_arrivals wait for the next arrival. Call it before peeking. Accepts -1. */
void clear_arrivals(int arrivals);
/* Enlarges a pipe that `length` bytes have largely filled, because each round trip transfers at most its capacity. */
void grow_pipe(int pipe, size_t length);

/* What stdin has to offer. src/slurm/commands/sbatch.ts depends on these values. */
enum input_state {
	/* It is closed, exhausted, or a device such as a terminal. */
	INPUT_NONE,
	/* It is an empty pipe or socket that still has a writer. */
	INPUT_POSSIBLE,
	INPUT_PRESENT,
};

/* Examines stdin without blocking or consuming anything. */
enum input_state probe_input(void);

#endif
