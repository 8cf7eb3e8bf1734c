/*
 * Builds and installs the seccomp filter, and sends its listener to the syscall broker. The filter reads arguments
 * only after it has matched a call's number, so the kernel caches its verdicts for all other system calls.
 */
#include "syscall-filter.h"

#include <errno.h>
#include <linux/net.h>
#include <stddef.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "descriptors.h"
#include "interception.h"

/* A seccomp program under construction. */
struct filter {
	struct sock_filter instructions[16 * CALL_KIND_COUNT];
	unsigned short count;
};

static void emit(struct filter *filter, uint16_t code, uint32_t value, uint8_t if_true, uint8_t if_false)
{
	filter->instructions[filter->count++] = (struct sock_filter){code, if_true, if_false, value};
}

/* Makes the jump at `index` skip everything that has been emitted since, if its condition is false. */
static void end_branch(struct filter *filter, unsigned short index)
{
	filter->instructions[index].jf = (uint8_t)(filter->count - index - 1);
}

static void load_argument(struct filter *filter, uint32_t index)
{
	emit(filter, BPF_LD | BPF_ABS, (uint32_t)offsetof(struct seccomp_data, args) + 8 * index, 0, 0);
}

/*
 * Emits the instructions that decide on one kind of call. io_uring and MSG_FASTOPEN can connect without
 * connect(2), and would reach the node's own services. They fail as on a kernel that lacks them, so programs
 * fall back. So does fanotify, because only inotify watches get local changes.
 */
static void emit_verdict(struct filter *filter, enum call_kind kind)
{
	switch (kind) {
	case CALL_FANOTIFY_INIT:
	case CALL_IO_URING_SETUP:
		emit(filter, BPF_RET, SECCOMP_RET_ERRNO | ENOSYS, 0, 0);
		break;
	case CALL_SENDTO:
	case CALL_SENDMSG:
	case CALL_SENDMMSG:
		load_argument(filter, kind == CALL_SENDMSG ? 2 : 3);
		emit(filter, BPF_JMP | BPF_JSET, MSG_FASTOPEN, 0, 1);
		emit(filter, BPF_RET, SECCOMP_RET_ERRNO | EOPNOTSUPP, 0, 0);
		emit(filter, BPF_RET, SECCOMP_RET_ALLOW, 0, 0);
		break;
	case CALL_SOCKETCALL:
		load_argument(filter, 0);
		emit(filter, BPF_JMP | BPF_JEQ, SYS_CONNECT, 1, 0);
		emit(filter, BPF_JMP | BPF_JEQ, SYS_LISTEN, 0, 1);
		emit(filter, BPF_RET, SECCOMP_RET_USER_NOTIF, 0, 0);
		emit(filter, BPF_RET, SECCOMP_RET_ALLOW, 0, 0);
		break;
	default:
		emit(filter, BPF_RET, SECCOMP_RET_USER_NOTIF, 0, 0);
	}
}

static void emit_calls(struct filter *filter, bool is_64_bit, enum call_kind call_count)
{
	emit(filter, BPF_LD | BPF_ABS, offsetof(struct seccomp_data, nr), 0, 0);
	for (enum call_kind kind = 0; kind < call_count; kind += 1) {
		unsigned short branch = filter->count;
		emit(filter, BPF_JMP | BPF_JEQ, get_call_number(kind, is_64_bit), 0, 0);
		emit_verdict(filter, kind);
		end_branch(filter, branch);
	}
	emit(filter, BPF_RET, SECCOMP_RET_ALLOW, 0, 0);
}

/* Builds and installs the filter. Returns its listener, or -1. */
static int install_filter(enum call_kind call_count)
{
	struct filter filter = {0};
	emit(&filter, BPF_LD | BPF_ABS, offsetof(struct seccomp_data, arch), 0, 0);
	unsigned short branch = filter.count;
	emit(&filter, BPF_JMP | BPF_JSET, __AUDIT_ARCH_64BIT, 0, 0);
	emit_calls(&filter, true, call_count);
	end_branch(&filter, branch);
	emit_calls(&filter, false, call_count);
	return install_listener(&(struct sock_fprog){filter.count, filter.instructions});
}

/* Returns how many kinds of calls the filter must handle. */
static enum call_kind count_calls(const struct command *command)
{
	if (command->forwards_sockets)
		return CALL_KIND_COUNT;
	return command->reports_connections ? CALL_SOCKETCALL + 1 : CALL_CONNECT;
}

/*
 * Installs the filter, and hands it to the broker. Returns the file for the command ID that the broker has
 * received, or -1.
 */
static int register_filter(const struct command *command)
{
	int broker = connect_to_broker(command->namespace_pid);
	int command_file = broker < 0 ? -1 : memfd_create("dsh-command", MFD_CLOEXEC);
	int listener = command_file < 0 ? -1 : install_filter(count_calls(command));
	/* If sending fails, the filter has no listener, and the intercepted calls fail with ENOSYS. */
	if (listener < 0 || !send_descriptors(broker, NULL, 0, (int[]){listener, command_file}, 2))
		close_descriptor(&command_file);
	close_descriptor(&listener);
	close_descriptor(&broker);
	return command_file;
}

bool intercept_syscalls(const struct command *command)
{
	/* A supervisor stays in one mount namespace, whose commands all need the same filter. */
	static int command_file = -1;
	if (command_file < 0)
		command_file = register_filter(command);
	struct intercepted_command current = {command->command_id, command->forwards_sockets,
	                                      command->reports_connections};
	return count_calls(command) == CALL_CONNECT || pwrite(command_file, &current, sizeof current, 0) > 0;
}
