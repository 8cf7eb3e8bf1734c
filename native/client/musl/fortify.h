/*
 * musl's headers ignore _FORTIFY_SOURCE, so the Makefile includes this file in its place. As with glibc, a call
 * aborts if the compiler knows that the buffer is smaller than the given length.
 */
#ifndef DSH_FORTIFY_H
#define DSH_FORTIFY_H

#if defined(_FORTIFY_SOURCE) && _FORTIFY_SOURCE > 0

/* Their declarations must come before the macros. */
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

_Noreturn void fortify_fail(void);

static inline __attribute__((always_inline)) size_t fortify_check(size_t capacity, size_t length)
{
	if (length > capacity)
		fortify_fail();
	return length;
}

/* __builtin_object_size does not evaluate its argument, and gives SIZE_MAX for an unknown size. */
#define FITTING(buffer, length) fortify_check(__builtin_object_size(buffer, 0), length)

#define memcpy(to, from, length) memcpy(to, from, FITTING(to, length))
#define memmove(to, from, length) memmove(to, from, FITTING(to, length))
#define memset(to, byte, length) memset(to, byte, FITTING(to, length))
#define strncpy(to, from, length) strncpy(to, from, FITTING(to, length))
#define snprintf(to, length, ...) snprintf(to, FITTING(to, length), __VA_ARGS__)
#define vsnprintf(to, length, ...) vsnprintf(to, FITTING(to, length), __VA_ARGS__)
#define getcwd(to, length) getcwd(to, FITTING(to, length))
#define gethostname(to, length) gethostname(to, FITTING(to, length))
#define readlink(path, to, length) readlink(path, to, FITTING(to, length))
#define read(file, to, length) read(file, to, FITTING(to, length))
#define pread(file, to, length, offset) pread(file, to, FITTING(to, length), offset)
#define recv(file, to, length, flags) recv(file, to, FITTING(to, length), flags)

#endif
#endif
