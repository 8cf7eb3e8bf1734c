/*
 * The broker's main thread, which receives calls. It must be quick, because until it has received a call, a signal
 * can make that call fail with EINTR.
 */
#include "broker.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "broker/calls/file-calls.h"
#include "broker/calls/landlock.h"
#include "broker/sockets/agent-link.h"
#include "broker/sockets/relay-thread.h"
#include "broker/sockets/socket-calls.h"
#include "descriptors.h"
#include "link.h"
#include "memory.h"
#include "support.h"

/* The seccomp filter of one supervisor, which runs one command at a time. */
struct filter {
	struct filter *next;
	int listener;
	int command_file;
	int watch_index;
	struct intercepted_command command;
	struct landlock_use landlock;
};

static struct filter *filters;

static void add_filter(int listener, int command_file)
{
	struct filter *filter = allocate(1, sizeof *filter);
	*filter = (struct filter){filters, listener, command_file, .watch_index = -1};
	filters = filter;
	/* Run on the CPU that the calling thread has just left. This works with poll(2), but not with epoll. */
	ioctl(listener, SECCOMP_IOCTL_NOTIF_SET_FLAGS, SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP);
}

static void receive_message(int proc, int socket)
{
	int descriptors[2];
	receive_descriptors(socket, NULL, 0, descriptors, 2, MSG_DONTWAIT);
	if (descriptors[1] >= 0)
		add_filter(descriptors[0], descriptors[1]);
	else if (get_socket_option(descriptors[0], SOL_SOCKET, SO_TYPE) == SOCK_STREAM)
		start_relay_thread(proc, descriptors[0]);
	else
		close_descriptor(&descriptors[0]);
}

static void update_command(struct filter *filter)
{
	struct intercepted_command current;
	if (pread(filter->command_file, &current, sizeof current, 0) <= 0 || current.id == filter->command.id)
		return;
	filter->command = current;
	filter->landlock = (struct landlock_use){0};
}

static struct call decode_call(int proc, const struct filter *filter,
                               const struct seccomp_notif *notification)
{
	const struct seccomp_data *data = &notification->data;
	bool is_64_bit = (data->arch & __AUDIT_ARCH_64BIT) != 0;
	struct call call = {
		.proc = proc,
		.listener = filter->listener,
		.id = notification->id,
		.thread_id = (pid_t)notification->pid,
		.command = filter->command.id,
		.forwards_sockets = filter->command.forwards_sockets,
		.reports_connections = filter->command.reports_connections,
		.landlock = filter->landlock,
		.arguments = {data->args[0], data->args[1], data->args[2]},
	};
	while (get_call_number(call.kind, is_64_bit) != (uint32_t)data->nr)
		call.kind += 1;
	return call;
}

static void receive_call(int proc, struct filter *filter)
{
	struct seccomp_notif notification = {0};
	/* This fails if a signal has interrupted the call in the meantime. */
	if (ioctl(filter->listener, SECCOMP_IOCTL_NOTIF_RECV, &notification) < 0)
		return;
	update_command(filter);
	struct call call = decode_call(proc, filter, &notification);
	if (call.kind < CALL_CONNECT)
		handle_file_call(&call);
	else if (call.kind <= CALL_SOCKETCALL)
		handle_socket_call(&call);
	else
		handle_landlock_call(&call, &filter->landlock);
}

static void poll_once(int proc, int socket, struct watch_list *list)
{
	list->count = 0;
	for (struct filter *each = filters; each != NULL; each = each->next)
		each->watch_index = watch_add(list, each->listener, POLLIN);
	int socket_index = watch_add(list, socket, POLLIN);
	poll(list->entries, list->count, -1);
	if (watch_is_ready(list, socket_index))
		receive_message(proc, socket);
	for (struct filter **link = &filters, *each; (each = *link) != NULL;) {
		int events = each->watch_index < 0 ? 0 : list->entries[each->watch_index].revents;
		if (events & POLLIN)
			receive_call(proc, each);
		if (events & POLLHUP) {
			*link = each->next;
			close(each->listener);
			close(each->command_file);
			free(each);
		} else
			link = &each->next;
	}
}

_Noreturn static void run_broker(int proc, int socket, int lifeline, pid_t parent)
{
	struct watch_list list = {0};
	close_descriptors_except((int[]){proc, socket, lifeline}, 3);
	/* Occupy the standard descriptors, which close_descriptor never closes. */
	for (int descriptor = 0; descriptor <= STDERR_FILENO; descriptor += 1)
		dup2(proc, descriptor);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		_exit(0);
	for (;;)
		poll_once(proc, socket, &list);
}

bool broker_start(int proc, struct write_sequences *sequences, int *lifeline)
{
	static const struct sockaddr_un address = {AF_UNIX, SYSCALL_BROKER_SOCKET};
	int pipe_ends[2];
	*lifeline = -1;
	write_sequences = sequences;
	if (!is_kernel_supported())
		return true;
	int messages = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (messages < 0 || bind(messages, (const void *)&address, sizeof address) < 0 ||
	    pipe2(pipe_ends, O_CLOEXEC) < 0)
		return false;
	pid_t parent = getpid(), child = fork();
	if (child == 0)
		run_broker(proc, messages, pipe_ends[1], parent);
	*lifeline = pipe_ends[0];
	close(pipe_ends[1]);
	close(messages);
	return child > 0;
}
