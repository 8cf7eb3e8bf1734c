/* Access to the memory of another process, which holds the arguments of its system calls. */
#ifndef DSH_PROCESS_MEMORY_H
#define DSH_PROCESS_MEMORY_H

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/uio.h>

/* Reads exactly `length` bytes. Returns false and sets errno on failure. Needs ptrace access. */
static inline bool read_process_memory(pid_t pid, uint64_t address, void *bytes, size_t length)
{
	struct iovec local = {bytes, length}, remote = {(void *)(uintptr_t)address, length};
	errno = EFAULT;
	return process_vm_readv(pid, &local, 1, &remote, 1, 0) == (ssize_t)length;
}

#endif
