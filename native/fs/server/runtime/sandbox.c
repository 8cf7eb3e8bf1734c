/*
 * Confines the file server. A seccomp filter leaves it the system calls for files, memory and threads, so it
 * cannot run programs, make connections, mount filesystems, or signal or trace other processes. Landlock closes the
 * routes to the same ends that lead through files, such as /proc/PID/mem and new device nodes.
 *
 * Landlock cannot enforce the export policy itself. Its rules can neither exclude a file from a tree nor be
 * widened for a later working directory, and a rule for any directory but `/` is lost if a filesystem is
 * mounted there.
 */
#include "sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <sched.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "kernel-abi.h"

/* The first system call of Linux 5.1. */
enum { FIRST_RECENT_CALL = 424 };

static void apply_landlock(void)
{
	/* Version 1 forbids every rename and link from one directory to another. */
	if (syscall(NR_LANDLOCK_CREATE_RULESET, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION) < 2)
		return;
	uint64_t handled = LANDLOCK_ACCESS_FS_EXECUTE | LANDLOCK_ACCESS_FS_MAKE_CHAR |
	                   LANDLOCK_ACCESS_FS_MAKE_BLOCK | LANDLOCK_ACCESS_FS_REFER;
	int ruleset = (int)syscall(NR_LANDLOCK_CREATE_RULESET, &handled, sizeof handled, 0);
	struct {
		uint64_t allowed;
		int32_t directory;
	} rule = {LANDLOCK_ACCESS_FS_REFER, open("/", O_PATH | O_CLOEXEC)};
	if (syscall(NR_LANDLOCK_ADD_RULE, ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule, 0) == 0)
		syscall(NR_LANDLOCK_RESTRICT_SELF, ruleset, 0);
	close(rule.directory);
	close(ruleset);
}

#if defined(__x86_64__) || defined(__aarch64__)

#ifdef __x86_64__
#define ARCHITECTURE AUDIT_ARCH_X86_64
#else
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#endif

/* The allowed system calls, including the variants that different C libraries and the sanitizers use. */
/* clang-format off */
static const uint32_t allowed_calls[] = {
	/* Descriptors. */
	SYS_read, SYS_write, SYS_readv, SYS_writev, SYS_pread64, SYS_pwrite64, SYS_preadv, SYS_pwritev,
	SYS_preadv2, SYS_pwritev2, SYS_lseek, SYS_close, NR_CLOSE_RANGE, SYS_dup, SYS_dup3,
	SYS_flock, SYS_ppoll, SYS_epoll_pwait, SYS_pipe2, SYS_eventfd2, SYS_signalfd4, SYS_fsync, SYS_fdatasync, SYS_syncfs, SYS_sync,
	SYS_ftruncate, SYS_fallocate, SYS_inotify_init1, SYS_inotify_add_watch, SYS_inotify_rm_watch,
	/* Files. */
	SYS_openat, NR_OPENAT2, SYS_statx, SYS_fstat, SYS_newfstatat, SYS_statfs, SYS_fstatfs, SYS_getdents64,
	SYS_readlinkat, SYS_faccessat, NR_FACCESSAT2, SYS_mkdirat, SYS_mknodat, SYS_symlinkat, SYS_linkat,
	SYS_unlinkat, SYS_renameat, SYS_renameat2, SYS_truncate, SYS_fchmod, SYS_fchmodat, SYS_fchown,
	SYS_fchownat, SYS_utimensat, SYS_getxattr, SYS_lgetxattr, SYS_fgetxattr, SYS_setxattr,
	SYS_lsetxattr, SYS_fsetxattr, SYS_listxattr, SYS_llistxattr, SYS_flistxattr, SYS_removexattr,
	SYS_lremovexattr, SYS_fremovexattr,
	/* Memory and threads. */
	SYS_brk, SYS_mmap, SYS_munmap, SYS_mremap, SYS_mprotect, SYS_madvise, SYS_futex, SYS_set_robust_list,
	SYS_set_tid_address, SYS_sched_yield, SYS_sched_getaffinity, SYS_exit, SYS_exit_group,
	SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_rt_sigtimedwait, SYS_sigaltstack,
	SYS_restart_syscall, NR_RSEQ,
	/* Time and facts about this process. */
	SYS_clock_gettime, SYS_gettimeofday, SYS_nanosleep, SYS_clock_nanosleep, SYS_getrandom, SYS_getpid,
	SYS_gettid, SYS_getuid, SYS_geteuid, SYS_getgid, SYS_getegid, SYS_getgroups, SYS_getrlimit, SYS_uname,
	SYS_sysinfo,
	/* Sockets for the agent (bound-sockets.h). A stream socket cannot send to an address. */
	SYS_bind, SYS_sendmsg,
	/* Whether a client still exists. */
	NR_PIDFD_OPEN, SYS_getsid,
#ifdef __x86_64__
	SYS_open, SYS_stat, SYS_lstat, SYS_access, SYS_readlink, SYS_mkdir, SYS_unlink, SYS_rename, SYS_chmod,
	SYS_chown, SYS_poll, SYS_pipe, SYS_dup2, SYS_time,
#endif
};
/* clang-format on */

/* A seccomp program under construction. */
struct filter {
	struct sock_filter instructions[2 * sizeof allowed_calls / sizeof allowed_calls[0] + 64];
	unsigned short count;
};

static void emit(struct filter *filter, uint16_t code, uint32_t value, uint8_t if_true, uint8_t if_false)
{
	filter->instructions[filter->count++] = (struct sock_filter){code, if_true, if_false, value};
}

/* Allows `call` only if the lower half of an argument, masked with `mask`, equals `value`. */
static void allow_with_argument(struct filter *filter, uint32_t call, unsigned argument, uint32_t mask,
                                uint32_t value)
{
	emit(filter, BPF_JMP | BPF_JEQ, call, 0, 5);
	emit(filter, BPF_LD | BPF_ABS, (uint32_t)offsetof(struct seccomp_data, args) + 8 * argument, 0, 0);
	emit(filter, BPF_ALU | BPF_AND, mask, 0, 0);
	emit(filter, BPF_JMP | BPF_JEQ, value, 0, 1);
	emit(filter, BPF_RET, SECCOMP_RET_ALLOW, 0, 0);
	emit(filter, BPF_RET, SECCOMP_RET_ERRNO | EPERM, 0, 0);
}

/* Denies the fcntl(2) commands that direct a descriptor's signals at another process. */
static void deny_signal_owners(struct filter *filter)
{
	emit(filter, BPF_JMP | BPF_JEQ, SYS_fcntl, 0, 5);
	emit(filter, BPF_LD | BPF_ABS, offsetof(struct seccomp_data, args) + 8, 0, 0);
	emit(filter, BPF_JMP | BPF_JEQ, F_SETOWN, 1, 0);
	emit(filter, BPF_JMP | BPF_JEQ, F_SETOWN_EX, 0, 1);
	emit(filter, BPF_RET, SECCOMP_RET_ERRNO | EPERM, 0, 0);
	emit(filter, BPF_RET, SECCOMP_RET_ALLOW, 0, 0);
}

static void allow_unix_stream_sockets(struct filter *filter)
{
	emit(filter, BPF_JMP | BPF_JEQ, SYS_socket, 0, 6);
	emit(filter, BPF_LD | BPF_ABS, offsetof(struct seccomp_data, args), 0, 0);
	emit(filter, BPF_JMP | BPF_JEQ, AF_UNIX, 0, 3);
	emit(filter, BPF_LD | BPF_ABS, offsetof(struct seccomp_data, args) + 8, 0, 0);
	emit(filter, BPF_JMP | BPF_JEQ, SOCK_STREAM, 0, 1);
	emit(filter, BPF_RET, SECCOMP_RET_ALLOW, 0, 0);
	emit(filter, BPF_RET, SECCOMP_RET_ERRNO | EPERM, 0, 0);
}

static void apply_seccomp(void)
{
	struct filter filter = {0};
	emit(&filter, BPF_LD | BPF_ABS, offsetof(struct seccomp_data, arch), 0, 0);
	emit(&filter, BPF_JMP | BPF_JEQ, ARCHITECTURE, 1, 0);
	emit(&filter, BPF_RET, SECCOMP_RET_KILL, 0, 0);
	emit(&filter, BPF_LD | BPF_ABS, offsetof(struct seccomp_data, nr), 0, 0);
	for (size_t i = 0; i < sizeof allowed_calls / sizeof allowed_calls[0]; i += 1) {
		emit(&filter, BPF_JMP | BPF_JEQ, allowed_calls[i], 0, 1);
		emit(&filter, BPF_RET, SECCOMP_RET_ALLOW, 0, 0);
	}
	deny_signal_owners(&filter);
	allow_unix_stream_sockets(&filter);
	allow_with_argument(&filter, SYS_clone, 0, CLONE_THREAD, CLONE_THREAD);
	allow_with_argument(&filter, SYS_tgkill, 0, UINT32_MAX, (uint32_t)getpid());
	allow_with_argument(&filter, SYS_prlimit64, 0, UINT32_MAX, 0);
	allow_with_argument(&filter, SYS_setsockopt, 2, UINT32_MAX, SO_SNDBUF);
	allow_with_argument(&filter, SYS_ioctl, 1, UINT32_MAX, FIONREAD);
	/*
	 * After ENOSYS, the C library replaces a recent call with an older one, such as clone3 with clone. Other
	 * calls get EPERM, because the remote kernel takes ENOSYS for success in some responses.
	 */
	emit(&filter, BPF_JMP | BPF_JGE, FIRST_RECENT_CALL, 0, 1);
	emit(&filter, BPF_RET, SECCOMP_RET_ERRNO | ENOSYS, 0, 0);
	emit(&filter, BPF_RET, SECCOMP_RET_ERRNO | EPERM, 0, 0);
	/* Unlike prctl(2), this call fails under valgrind and QEMU, whose own calls must not be filtered. */
	struct sock_fprog program = {filter.count, filter.instructions};
	syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &program);
}

#else

/* Does nothing, because there is no list of system calls for other architectures. */
static void apply_seccomp(void)
{
}

#endif

void enter_sandbox(void)
{
	prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
	apply_landlock();
	apply_seccomp();
}
