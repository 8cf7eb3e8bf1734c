/*
 * Discards what a daemon writes to its command's output after the command has ended. If the pipe were simply closed,
 * that write would kill the daemon.
 */
#ifndef DSH_LATE_OUTPUT_H
#define DSH_LATE_OUTPUT_H

#include "stream.h"

/* Returns a copy of an output's descriptor if a process can still write to that pipe, and otherwise -1. */
int late_output_retain(const struct source *output);
/* Starts a process that empties the pipe until its last writer is gone, and closes `*descriptor`, which may be -1. */
void late_output_discard(int *descriptor);

#endif
