/* Extends <signal.h> with literals for signal sets. */
#ifndef DSH_SIGNAL_SET_H
#define DSH_SIGNAL_SET_H

#include <signal.h>
#include <stdint.h>

/* A pointer to a set of the given signals, which lasts until the end of the block. SIGNAL_SET(0) is empty. */
#define SIGNAL_SET(...) fill_signal_set(&(sigset_t){0}, (const int[]){__VA_ARGS__, 0})

/* Makes `set` hold the signals in a list that ends with 0, and returns it. */
static inline const sigset_t *fill_signal_set(sigset_t *set, const int *numbers)
{
	sigemptyset(set);
	for (; *numbers != 0; numbers += 1)
		sigaddset(set, *numbers);
	return set;
}

/* Returns a signal's bit in a mask like those of /proc/PID/status. */
static inline uint64_t signal_bit(int number)
{
	return UINT64_C(1) << ((number - 1) & 63);
}

#endif
