/* Inspects stdin, stdout and stderr, so that a remote command gets an equivalent setup. */
#ifndef DSH_STDIO_SETUP_H
#define DSH_STDIO_SETUP_H

#include <stdbool.h>
#include <stdint.h>

#include "descriptor-table.h"
#include "input-file.h"
#include "options/options.h"
#include "stream.h"

/* What the standard descriptors refer to. In each mask, bit N stands for descriptor N. */
struct stdio_setup {
	/* The descriptors to connect to a pseudoterminal on the remote node. */
	uint8_t terminals;
	/* The descriptors that the caller left closed. */
	uint8_t closed;
	/* The descriptors that refer to /dev/null. No data is forwarded for them. */
	uint8_t null_devices;
	/* The outputs that are redirected to a file or a device, whose writes wait for no reader. */
	uint8_t redirected;
	struct stat status[STREAM_COUNT];
	/* True if stdout and stderr are the same file, so that writes to them must stay in order. */
	bool has_merged_output;
	/* True if stdin is an empty pipe without a writer. */
	bool has_input_ended;
	/* True if stdin is that of a detached job which must not be read. */
	bool has_unreadable_input;
	/* The first descriptor that is connected to a local terminal, or -1. */
	int local_terminal;
	struct input_file input_file;
	/* The descriptors above 2, and a pipe or socket on stdin. */
	struct descriptor_table inherited;
};

/* Returns whether `descriptor` is in `mask`. */
bool descriptor_mask_has(uint8_t mask, int descriptor);
/* Fills in `stdio` from the standard descriptors and the options -n, -t and -T. */
void stdio_inspect(struct stdio_setup *stdio, const struct options *options);

/*
 * Returns a descriptor that refers to the same file as `descriptor` and can be used without blocking. Sets
 * `*kind`, which tells how to access the returned descriptor.
 *
 * Setting O_NONBLOCK on the original would affect every process that shares it. For example, `make` would fail
 * with EAGAIN ("make: write error"). Pipes and terminals are therefore reopened. If reopening fails, this
 * returns the original descriptor, because the command is already running and its output must go somewhere.
 */
int stdio_reopen(int descriptor, enum descriptor_kind *kind);

#endif
