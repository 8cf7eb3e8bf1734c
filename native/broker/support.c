/* Checks whether this node can forward sockets, by trying what the broker will do. */
#include "support.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <unistd.h>

#include "broker/calls/call.h"
#include "descriptors.h"
#include "diagnostic.h"
#include "link.h"
#include "process-memory.h"

bool is_kernel_supported(void)
{
	/* Linux 5.9 completed the interface: earlier kernels do not report that a listener has no users left. */
	struct utsname system;
	unsigned major, minor;
	return uname(&system) == 0 && sscanf(system.release, "%u.%u", &major, &minor) == 2 &&
	       (major > 5 || (major == 5 && minor >= 9));
}

/* Stands in for a command. Stops itself if it has got a listener, and otherwise exits. */
_Noreturn static void run_subject(void)
{
	struct sock_filter allow = BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW);
	/* This gives the parent the capabilities that the broker has in the commands' user namespace. */
	if (geteuid() != 0)
		unshare(CLONE_NEWUSER);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
	if (install_listener(&(struct sock_fprog){1, &allow}) >= 0)
		raise(SIGSTOP);
	_exit(0);
}

static bool can_inspect(pid_t pid)
{
	char byte;
	struct call call = {.proc = open("/proc", O_PATH), .thread_id = pid, .arguments = {STDOUT_FILENO}};
	int duplicate = duplicate_descriptor(&call);
	close(call.proc);
	return close(duplicate) == 0 && read_process_memory(pid, (uintptr_t)&byte, &byte, 1);
}

const char *find_forwarding_obstacle(void)
{
	int status;
	if (!is_kernel_supported())
		return "its kernel is older than Linux 5.9";
	pid_t child = fork();
	if (child == 0)
		run_subject();
	if (child < 0 || waitpid(child, &status, WUNTRACED) < 0) {
		print_diagnostic("cannot start a process on the node: %s", strerror(errno));
		_exit(EXIT_NOT_STARTED);
	}
	if (!WIFSTOPPED(status))
		return "it does not allow seccomp listeners";
	bool is_inspectable = can_inspect(child);
	kill(child, SIGKILL);
	waitpid(child, NULL, 0);
	return is_inspectable ? NULL : "it does not allow ptrace access";
}

int attach_socket_stream(uint64_t namespace_pid)
{
	struct link link = {.output = STDOUT_FILENO};
	const char *obstacle = find_forwarding_obstacle();
	if (obstacle != NULL) {
		link_send_failure(&link, 0, FAILURE_SPAWN_FAILED, obstacle);
		link_flush(&link);
		/* The transport may drop the last output of a program that has exited, so wait for the agent. */
		while (link_receive(&link, NULL) == LINK_OPEN)
			continue;
		_exit(0);
	}
	int broker = connect_to_broker(namespace_pid);
	if (broker >= 0 && send_descriptors(broker, NULL, 0, &(int){STDIN_FILENO}, 1))
		return 0;
	print_diagnostic("cannot reach the syscall broker: %s", strerror(errno));
	return EXIT_NOT_STARTED;
}
