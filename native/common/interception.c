/* The numbers of the intercepted system calls, and the way to the syscall broker. */
#include "interception.h"

#include <stdio.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "descriptors.h"
#include "kernel-abi.h"

enum { UNASSIGNED = 0xffff };

static const struct {
	uint16_t native, x86, arm;
} numbers[CALL_KIND_COUNT] = {
	[CALL_FLOCK] = {SYS_flock, 143, 143},
	[CALL_SYNCFS] = {SYS_syncfs, 344, 373},
	[CALL_SYNC] = {SYS_sync, 36, 36},
	[CALL_INOTIFY_ADD_WATCH] = {SYS_inotify_add_watch, 292, 317},
	[CALL_FANOTIFY_INIT] = {SYS_fanotify_init, 338, 367},
	[CALL_CONNECT] = {SYS_connect, 362, 283},
	[CALL_LISTEN] = {SYS_listen, 363, 284},
	[CALL_SOCKETCALL] = {UNASSIGNED, 102, UNASSIGNED},
	[CALL_LANDLOCK_CREATE_RULESET] = {NR_LANDLOCK_CREATE_RULESET, 444, 444},
	[CALL_LANDLOCK_RESTRICT_SELF] = {NR_LANDLOCK_RESTRICT_SELF, 446, 446},
	[CALL_IO_URING_SETUP] = {NR_IO_URING_SETUP, 425, 425},
	[CALL_SENDTO] = {SYS_sendto, 369, 290},
	[CALL_SENDMSG] = {SYS_sendmsg, 370, 296},
	[CALL_SENDMMSG] = {SYS_sendmmsg, 345, 374},
};

uint32_t get_call_number(enum call_kind kind, bool is_64_bit)
{
#ifdef __aarch64__
	return is_64_bit ? numbers[kind].native : numbers[kind].arm;
#else
	return is_64_bit ? numbers[kind].native : numbers[kind].x86;
#endif
}

int install_listener(const struct sock_fprog *program)
{
	/* Without SPEC_ALLOW, kernels before 5.16 enable speculation mitigations that slow down the command. */
	unsigned long flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_SPEC_ALLOW;
	/* Since Linux 5.19, signals can be kept from interrupting a call that the broker is performing. */
	long listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
	                        flags | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, program);
	return (int)(listener >= 0 ? listener
	                           : syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, program));
}

int connect_to_broker(uint64_t namespace_pid)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/%ju/cwd/" SYSCALL_BROKER_SOCKET, (uintmax_t)namespace_pid);
	return connect_unix_socket(path, SOCK_DGRAM);
}
