/* Installs the seccomp filter that intercepts system calls, and sends its listener to the syscall broker. */
#include "syscall-filter.h"

#include <linux/filter.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include "descriptors.h"
#include "interception.h"

/*
 * Returns the filter's listener, or -1. The filter reads no arguments, so the kernel caches its verdicts and
 * does not run it for other system calls.
 */
static int install_filter(void)
{
	struct sock_filter instructions[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
		BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, __AUDIT_ARCH_64BIT, 0, 4),
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_flock, 6, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_syncfs, 5, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_sync, 4, 5),
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_FLOCK_32_BIT, 2, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_SYNCFS_32_BIT, 1, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_SYNC_32_BIT, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	struct sock_fprog program = {sizeof instructions / sizeof instructions[0], instructions};
	/* Without SPEC_ALLOW, kernels before 5.16 enable speculation mitigations that slow down the command. */
	unsigned long flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_SPEC_ALLOW;
	/* Since Linux 5.19, signals can be kept from interrupting a call that the broker is performing. */
	long listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
	                        flags | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, &program);
	return (int)(listener >= 0 ? listener
	                           : syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program));
}

void intercept_syscalls(uint64_t namespace_pid)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	snprintf(address.sun_path, sizeof address.sun_path, "/proc/%ju/cwd/" SYSCALL_BROKER_SOCKET,
	         (uintmax_t)namespace_pid);
	int broker = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (broker < 0)
		return;
	int listener = connect(broker, (const void *)&address, sizeof address) == 0 ? install_filter() : -1;
	if (listener >= 0) {
		/* If this fails, the filter has no listener, and the intercepted calls fail with ENOSYS. */
		send_descriptors(broker, NULL, 0, &listener, 1);
		close(listener);
	}
	close(broker);
}
