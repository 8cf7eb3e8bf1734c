/*
 * What the runner and the syscall broker share in order to intercept system calls: those that the kernel never passes
 * on to a FUSE filesystem, and those that give `localhost` its meaning.
 *
 * Commands run under a seccomp filter (runner/launch/syscall-filter.c) that hands each such call to the broker
 * (broker). See seccomp_unotify(2).
 */
#ifndef DSH_INTERCEPTION_H
#define DSH_INTERCEPTION_H

#include <linux/audit.h>
#include <linux/filter.h>
#include <stdbool.h>
#include <stdint.h>

#include "kernel-abi.h"

/*
 * The name of the broker's datagram socket in the working directory of `dsh-files mount`. The socket does not
 * exist if the kernel is too old.
 *
 * A supervisor sends two descriptors: its seccomp listener, and a memfd in which it stores its current
 * struct intercepted_command. So starting a command does not wake the broker. A single descriptor is the socket stream.
 */
#define SYSCALL_BROKER_SOCKET "syscall-broker"

/* What the broker must know about a command. src/core/wire/command.ts describes the flags. */
struct intercepted_command {
	uint32_t id;
	uint16_t forwards_sockets;
	uint16_t reports_connections;
};

/* The system calls that the filter distinguishes. Those from CALL_CONNECT on matter only with those flags. */
enum call_kind {
	CALL_FLOCK,
	CALL_SYNCFS,
	CALL_SYNC,
	CALL_INOTIFY_ADD_WATCH,
	CALL_FANOTIFY_INIT,
	CALL_CONNECT,
	CALL_LISTEN,
	/* The multiplexer for all socket calls in 32-bit x86 programs. */
	CALL_SOCKETCALL,
	CALL_LANDLOCK_CREATE_RULESET,
	CALL_LANDLOCK_RESTRICT_SELF,
	CALL_IO_URING_SETUP,
	CALL_SENDTO,
	CALL_SENDMSG,
	CALL_SENDMMSG,
	CALL_KIND_COUNT,
};

/* Returns the number of a system call in 64-bit or 32-bit programs, or one that is unassigned if they lack it. */
uint32_t get_call_number(enum call_kind kind, bool is_64_bit);
/* Installs a seccomp filter and returns its listener. Returns -1 and sets errno on failure. */
int install_listener(const struct sock_fprog *program);
/* Returns a socket to the broker of the `dsh-files mount` process with this PID, or -1 with errno set. */
int connect_to_broker(uint64_t namespace_pid);

#endif
