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
#include <linux/types.h>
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

/* Headers before Linux 4.17, 5.0, 5.5 and 5.19 lack these definitions. */
#ifndef SECCOMP_FILTER_FLAG_SPEC_ALLOW
#define SECCOMP_FILTER_FLAG_SPEC_ALLOW (1UL << 2)
#endif

#ifndef SECCOMP_RET_USER_NOTIF
#define SECCOMP_RET_USER_NOTIF 0x7fc00000U
#define SECCOMP_FILTER_FLAG_NEW_LISTENER (1UL << 3)
#define SECCOMP_IOCTL_NOTIF_RECV _IOWR('!', 0, struct seccomp_notif)
#define SECCOMP_IOCTL_NOTIF_SEND _IOWR('!', 1, struct seccomp_notif_resp)
#define SECCOMP_IOCTL_NOTIF_ID_VALID _IOW('!', 2, __u64)

struct seccomp_notif {
	__u64 id;
	__u32 pid;
	__u32 flags;
	struct seccomp_data data;
};

struct seccomp_notif_resp {
	__u64 id;
	__s64 val;
	__s32 error;
	__u32 flags;
};
#endif

#ifndef SECCOMP_USER_NOTIF_FLAG_CONTINUE
#define SECCOMP_USER_NOTIF_FLAG_CONTINUE (1UL << 0)
#endif

#ifndef SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
#define SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV (1UL << 5)
#endif

#endif
