/*
 * The syscall broker: a child of `dsh-files mount` that performs the intercepted system calls of all processes in
 * the mount namespace (interception.h). It lives as long as the mount, so it also serves daemons that outlive their
 * command. Its main thread only receives calls; any call that may block gets a thread of its own.
 */
#ifndef DSH_BROKER_H
#define DSH_BROKER_H

#include <stdbool.h>

#include "write-barrier.h"

/*
 * Forks the broker, unless the kernel is too old for it. Call it in the hidden root, before starting any thread.
 * Sets `lifeline` to a pipe that reaches end of file if the broker dies, or to -1. Returns false and sets errno on
 * failure.
 */
bool broker_start(int proc, struct write_sequences *sequences, int *lifeline);

#endif
