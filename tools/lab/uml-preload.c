/*
 * An LD_PRELOAD library that lets a User-Mode Linux kernel boot on a processor with AMX, such as Sapphire Rapids.
 *
 * UML saves and restores the vector registers of its processes with ptrace, and in Debian 12's kernel the buffer
 * has a fixed size. The host accepts a short buffer for reading, but only the complete XSAVE area for writing, so
 * where that area is larger, UML's init process dies at once.
 *
 * This library pads the buffer. The missing components are AMX's, which a process cannot use without the host's
 * permission, so they are always in their initial state.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/uio.h>

/* An upper bound on the size of the XSAVE area. With AMX, the area has 11,008 bytes. The host ignores the excess. */
enum { XSAVE_BYTES_MAX = 65536 };

/* The padded copy of the area. It is static, because UML's stacks are small. Only its main thread calls ptrace. */
static char padded_area[XSAVE_BYTES_MAX];
static long (*next_ptrace)(enum __ptrace_request, ...);

__attribute__((constructor)) static void find_next_ptrace(void)
{
	next_ptrace = dlsym(RTLD_NEXT, "ptrace");
}

long ptrace(enum __ptrace_request request, ...)
{
	va_list arguments;
	va_start(arguments, request);
	pid_t pid = va_arg(arguments, pid_t);
	void *address = va_arg(arguments, void *);
	void *data = va_arg(arguments, void *);
	va_end(arguments);
	if (request != PTRACE_SETREGSET || address != (void *)NT_X86_XSTATE)
		return next_ptrace(request, pid, address, data);

	const struct iovec *area = data;
	if (area->iov_len > sizeof padded_area)
		return next_ptrace(request, pid, address, data);
	memcpy(padded_area, area->iov_base, area->iov_len);
	return next_ptrace(request, pid, address, &(struct iovec){padded_area, sizeof padded_area});
}
