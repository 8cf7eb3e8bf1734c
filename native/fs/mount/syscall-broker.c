/*
 * The syscall broker: a child process that receives the intercepted system calls of all processes in the mount namespace
 * (interception.h). intercepted-calls.c handles each call. The broker lives as long as the mount, so it also serves daemons that outlive their command.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "descriptors.h"
#include "interception.h"
#include "mount.h"

/* Linux 5.9 completed the interface: earlier kernels do not report that a listener has no users left. */
static bool is_kernel_supported(void)
{
	struct utsname system;
	unsigned major, minor;
	return uname(&system) == 0 && sscanf(system.release, "%u.%u", &major, &minor) == 2 &&
	       (major > 5 || (major == 5 && minor >= 9));
}

static bool add_to_epoll(int epoll, int descriptor)
{
	struct epoll_event event = {.events = EPOLLIN, .data.fd = descriptor};
	return epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &event) == 0;
}

static void receive_listener(int epoll, int socket)
{
	int listener;
	receive_descriptors(socket, NULL, 0, &listener, 1, MSG_DONTWAIT);
	if (listener >= 0 && !add_to_epoll(epoll, listener))
		close(listener);
}

static void receive_call(int proc, int listener)
{
	struct seccomp_notif call = {0};
	/* This fails if a signal has interrupted the call in the meantime. */
	if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) == 0)
		handle_intercepted_call(proc, listener, &call);
}

static void remove_listener(int epoll, int listener)
{
	/* Closing is not enough, because a call in progress may hold a duplicate. */
	epoll_ctl(epoll, EPOLL_CTL_DEL, listener, NULL);
	close(listener);
}

_Noreturn static void run_broker(int proc, int epoll, int socket, int lifeline, pid_t parent)
{
	struct rlimit files;
	close_descriptors_except((int[]){proc, epoll, socket, lifeline}, 4);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		_exit(0);
	/* Each running command takes one descriptor, and each waiting call two more. */
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
	for (;;) {
		struct epoll_event event;
		if (epoll_wait(epoll, &event, 1, -1) != 1)
			continue;
		if (event.data.fd == socket)
			receive_listener(epoll, socket);
		else if (event.events & EPOLLIN)
			receive_call(proc, event.data.fd);
		else if (event.events & EPOLLHUP)
			remove_listener(epoll, event.data.fd);
	}
}

bool syscall_broker_start(struct remote_fs *fs)
{
	static const struct sockaddr_un address = {AF_UNIX, SYSCALL_BROKER_SOCKET};
	int lifeline[2];
	fs->broker_lifeline = -1;
	if (!is_kernel_supported())
		return true;
	int epoll = epoll_create1(EPOLL_CLOEXEC), listeners = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (epoll < 0 || listeners < 0 || bind(listeners, (const void *)&address, sizeof address) < 0 ||
	    !add_to_epoll(epoll, listeners) || pipe2(lifeline, O_CLOEXEC) < 0)
		return false;
	pid_t parent = getpid(), child = fork();
	if (child == 0)
		run_broker(fs->proc, epoll, listeners, lifeline[1], parent);
	fs->broker_lifeline = lifeline[0];
	close(lifeline[1]);
	close(epoll);
	close(listeners);
	return child > 0;
}
