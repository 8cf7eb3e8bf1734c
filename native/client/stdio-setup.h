/* Finds out what the descriptors 0, 1 and 2 are here, so that the command gets the same elsewhere. */
#ifndef DSH_STANDARD_H
#define DSH_STANDARD_H

#include <stdbool.h>
#include <stdint.h>

#include "options/options.h"
#include "stream.h"

/* Masks of the descriptors 0, 1 and 2. */
struct standard {
	/* The ones that are on the command's terminal. */
	uint8_t terminals;
	uint8_t closed;
	/* The ones that are /dev/null, which need no stream. */
	uint8_t null_devices;
	/* 1 and 2 are the same file, so what is written to them must stay in order. */
	bool has_one_output;
	/* The first that is a terminal here, or -1. */
	int own_terminal;
};

bool standard_has(uint8_t mask, int descriptor);
void standard_examine(struct standard *standard, const struct options *options);

/*
 * Returns a non-blocking descriptor for the same file. Setting O_NONBLOCK on the original would
 * affect all processes that share it. Then `make`, or another dsh that it started, would fail with
 * EAGAIN ("make: write error").
 *
 * So pipes and terminals are opened again. If that fails, the original descriptor is returned: the
 * command is already running, and its output must go somewhere.
 */
int standard_open(int descriptor, enum descriptor_kind *kind);

#endif
