/*
 * The parts of the kernel's interface that the oldest supported headers lack: those of Linux 4.18, with glibc 2.28
 * or musl.
 *
 * A program is built on one host and copied to others, so its features must not depend on the headers. No other
 * file tests for their version. Instead, callers handle an old kernel's error at run time. The comments name the
 * first version of Linux with each feature.
 */
#ifndef DSH_KERNEL_ABI_H
#define DSH_KERNEL_ABI_H

#include <fcntl.h>
#include <linux/fuse.h>
#include <linux/magic.h>
#include <linux/seccomp.h>
#include <stdint.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* System call numbers. Since 5.1, new calls have the same number on x86 and Arm, in 32 and 64 bits. */
enum {
#ifdef __x86_64__
	NR_RSEQ = 334,
#else
	NR_RSEQ = 293,
#endif
	NR_IO_URING_SETUP = 425,
	NR_PIDFD_OPEN = 434,
	NR_CLOSE_RANGE = 436,
	NR_OPENAT2 = 437,
	NR_PIDFD_GETFD = 438,
	NR_FACCESSAT2 = 439,
	NR_EPOLL_PWAIT2 = 441,
	NR_LANDLOCK_CREATE_RULESET = 444,
	NR_LANDLOCK_ADD_RULE = 445,
	NR_LANDLOCK_RESTRICT_SELF = 446,
};

/* The interface of openat2(2), from 5.6. */
#if __has_include(<linux/openat2.h>)
#include <linux/openat2.h>
#else
struct open_how {
	uint64_t flags, mode, resolve;
};
enum { RESOLVE_NO_XDEV = 0x01, RESOLVE_NO_SYMLINKS = 0x04, RESOLVE_IN_ROOT = 0x10 };
#endif

#ifndef STATX_BASIC_STATS
#include <linux/stat.h>

/* Calls statx(2), which musl before 1.2.5 lacks. Returns 0, or -1 with errno set. */
static inline int statx(int directory, const char *path, int flags, unsigned wanted, struct statx *status)
{
	return (int)syscall(SYS_statx, directory, path, flags, wanted, status);
}
#endif

/* The mount information of statx(2), from 5.8. */
#ifndef STATX_MNT_ID
#define STATX_MNT_ID 0x1000U
#endif
#ifndef STATX_ATTR_MOUNT_ROOT
#define STATX_ATTR_MOUNT_ROOT 0x2000
#endif

/* Returns `stx_mnt_id`, which older headers declare as padding, and older kernels set to 0. */
static inline uint64_t mount_id_of(const struct statx *status)
{
	enum { MOUNT_ID_OFFSET = 0x90 };
	uint64_t id;
	memcpy(&id, (const char *)status + MOUNT_ID_OFFSET, sizeof id);
	return id;
}

/* The interface of seccomp_unotify(2), from 5.0. */
#ifndef SECCOMP_RET_USER_NOTIF
struct seccomp_notif {
	uint64_t id;
	uint32_t pid, flags;
	struct seccomp_data data;
};
struct seccomp_notif_resp {
	uint64_t id;
	int64_t val;
	int32_t error;
	uint32_t flags;
};
#define SECCOMP_RET_USER_NOTIF 0x7fc00000U
#define SECCOMP_FILTER_FLAG_NEW_LISTENER (1UL << 3)
#define SECCOMP_IOCTL_NOTIF_RECV _IOWR('!', 0, struct seccomp_notif)
#define SECCOMP_IOCTL_NOTIF_SEND _IOWR('!', 1, struct seccomp_notif_resp)
#define SECCOMP_IOCTL_NOTIF_ID_VALID _IOW('!', 2, uint64_t)
#endif
#ifndef SECCOMP_USER_NOTIF_FLAG_CONTINUE /* 5.5 */
#define SECCOMP_USER_NOTIF_FLAG_CONTINUE (1UL << 0)
#endif
#ifndef SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV /* 5.19 */
#define SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV (1UL << 5)
#endif
#ifndef SECCOMP_IOCTL_NOTIF_SET_FLAGS /* 6.6 */
#define SECCOMP_IOCTL_NOTIF_SET_FLAGS _IOW('!', 4, uint64_t)
#define SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP (1UL << 0)
#endif

/* The constants of landlock(7), from 5.13 and later. These replace <linux/landlock.h>. */
enum {
	LANDLOCK_CREATE_RULESET_VERSION = 1,
	LANDLOCK_RULE_PATH_BENEATH = 1,
	LANDLOCK_ACCESS_FS_EXECUTE = 1 << 0,
	LANDLOCK_ACCESS_FS_MAKE_CHAR = 1 << 6,
	LANDLOCK_ACCESS_FS_MAKE_BLOCK = 1 << 11,
	LANDLOCK_ACCESS_FS_REFER = 1 << 13,
	LANDLOCK_ACCESS_FS_RESOLVE_UNIX = 1 << 16,
	LANDLOCK_ACCESS_NET_CONNECT_TCP = 1 << 1,
};

/* A flag of pidfd_open(2). */
#define PIDFD_THREAD O_EXCL /* 6.9 */

/* The constants of FUSE. A kernel ignores the flags that it does not know. */
#ifndef FUSE_MAX_PAGES /* 4.20 */
#define FUSE_MAX_PAGES (1 << 22)
#define FUSE_CACHE_SYMLINKS (1 << 23)
#define FOPEN_CACHE_DIR (1 << 3)
#endif
#ifndef FUSE_EXPLICIT_INVAL_DATA /* 5.2 */
#define FUSE_EXPLICIT_INVAL_DATA (1 << 25)
#endif
#ifndef FUSE_HANDLE_KILLPRIV_V2 /* 5.11 */
#define FUSE_HANDLE_KILLPRIV_V2 (1 << 28)
#endif
#ifndef FOPEN_NOFLUSH /* 5.16 */
#define FOPEN_NOFLUSH (1 << 5)
#endif
#ifndef FUSE_SUPER_MAGIC /* In the headers since 5.17. */
#define FUSE_SUPER_MAGIC 0x65735546
#endif

/* The opcode FUSE_TMPFILE, from 6.1. It has its own name, because the preprocessor cannot test for an enumerator. */
enum { OPCODE_TMPFILE = 51 };

/* Sets `max_pages` (4.20), which older headers declare as padding. */
static inline void set_max_pages(struct fuse_init_out *response, uint16_t count)
{
	enum { MAX_PAGES_OFFSET = 28 };
	memcpy((char *)response + MAX_PAGES_OFFSET, &count, sizeof count);
}

#endif
