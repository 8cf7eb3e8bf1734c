/*
 * A replacement for _FORTIFY_SOURCE, which musl's headers ignore. The Makefile includes this header in every
 * file. As with glibc, a call aborts if the compiler knows that the buffer is smaller than the given length.
 */
#ifndef DSH_FORTIFY_H
#define DSH_FORTIFY_H

#if defined(_FORTIFY_SOURCE) && _FORTIFY_SOURCE > 0

/* The real declarations must precede the macros. */
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* Prints "buffer overflow detected" and aborts. */
_Noreturn void fortify_fail(void);

/* Returns `length`, or aborts if it exceeds `capacity`. */
static inline __attribute__((always_inline)) size_t fortify_check(size_t capacity, size_t length)
{
	if (length > capacity)
		fortify_fail();
	return length;
}

/*
 * Checks `length` against the size of `buffer`. __builtin_object_size does not evaluate its argument, and
 * yields SIZE_MAX for an unknown size.
 */
#define CHECKED_LENGTH(buffer, length) fortify_check(__builtin_object_size(buffer, 0), length)

/* Checked versions of the functions that write to a buffer argument. */
#define memcpy(to, from, length) memcpy(to, from, CHECKED_LENGTH(to, length))
#define memmove(to, from, length) memmove(to, from, CHECKED_LENGTH(to, length))
#define memset(to, byte, length) memset(to, byte, CHECKED_LENGTH(to, length))
#define strncpy(to, from, length) strncpy(to, from, CHECKED_LENGTH(to, length))
#define snprintf(to, length, ...) snprintf(to, CHECKED_LENGTH(to, length), __VA_ARGS__)
#define vsnprintf(to, length, ...) vsnprintf(to, CHECKED_LENGTH(to, length), __VA_ARGS__)
#define getcwd(to, length) getcwd(to, CHECKED_LENGTH(to, length))
#define gethostname(to, length) gethostname(to, CHECKED_LENGTH(to, length))
#define readlink(path, to, length) readlink(path, to, CHECKED_LENGTH(to, length))
#define read(file, to, length) read(file, to, CHECKED_LENGTH(to, length))
#define pread(file, to, length, offset) pread(file, to, CHECKED_LENGTH(to, length), offset)
#define recv(file, to, length, flags) recv(file, to, CHECKED_LENGTH(to, length), flags)

#endif
#endif
