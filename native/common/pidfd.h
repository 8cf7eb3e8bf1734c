/* The parts of the kernel's pidfd interface that older headers lack. */
#ifndef DSH_PIDFD_H
#define DSH_PIDFD_H

#include <fcntl.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

/* The system call numbers are the same on all architectures. */
#ifndef SYS_pidfd_getfd
#define SYS_pidfd_getfd 438
#endif
#ifndef SYS_pidfd_open
#define SYS_pidfd_open 434
#endif
#ifndef PIDFD_THREAD
#define PIDFD_THREAD O_EXCL
#endif

/* The first version of struct pidfd_info in linux/pidfd.h. */
struct pidfd_exit_info {
	/* The fields that are requested, and afterward those that are valid. */
	uint64_t mask;
	uint32_t unused[13];
	/* As from wait(2). */
	int32_t wait_status;
};

/* PIDFD_GET_INFO, since Linux 6.13. */
#define PIDFD_EXIT_REQUEST _IOWR(0xffU, 11, struct pidfd_exit_info)
/* PIDFD_INFO_EXIT, since Linux 6.15. */
#define PIDFD_EXIT_MASK (1 << 3)

#endif
