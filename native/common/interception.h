/*
 * What the runner and `dsh-files mount` share in order to intercept the system calls that the kernel never passes
 * on to a FUSE filesystem: flock(2) on a directory, syncfs(2) and sync(2).
 *
 * Commands run under a seccomp filter (runner/syscall-filter.c) that hands each such call to the syscall broker
 * (fs/mount/syscall-broker.c). See seccomp_unotify(2).
 */
#ifndef DSH_INTERCEPTION_H
#define DSH_INTERCEPTION_H

#include <linux/audit.h>
#include <linux/seccomp.h>
#include <sys/ioctl.h>

/*
 * The name of the broker's datagram socket in the working directory of `dsh-files mount`. Each datagram carries one seccomp listener. The socket
 * does not exist if the kernel is too old.
 */
#define SYSCALL_BROKER_SOCKET "syscall-broker"

/* The numbers of the intercepted system calls in 32-bit programs. */
enum {
	SYS_FLOCK_32_BIT = 143,
	SYS_SYNC_32_BIT = 36,
#ifdef __aarch64__
	SYS_SYNCFS_32_BIT = 373,
#else
	SYS_SYNCFS_32_BIT = 344,
#endif
};

/* Headers before Linux 5.19 lack this flag. */
#ifndef SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
#define SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV (1UL << 5)
#endif

#endif
