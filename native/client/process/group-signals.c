/*
 * Detects whether a signal was sent to the whole process group. The kernel does not say whom a signal was
 * addressed to. So a witness, an idle child in the same group, reports whether it has the signal pending too.
 * Linux signals the newest member of a group first.
 */
#include "group-signals.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "constants.generated.h"
#include "descriptors.h"
#include "signals.h"

static int witness_socket = -1;
static pid_t witness_pid;

static void serve_requests(int socket)
{
	close_descriptors_except((int[]){socket, STDERR_FILENO}, 2);
	for (int number; read(socket, &number, sizeof number) > 0;) {
		bool is_pending = discard_pending_signal(number);
		send(socket, &is_pending, sizeof is_pending, MSG_NOSIGNAL);
	}
}

/* Renames the witness, because `pkill dsh` and `pkill -f train.py` must not look like signals for the group. */
static void rename_process(void)
{
	char chunk[4096];
	size_t length = 0;
	int file = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
	for (ssize_t count; (count = read(file, chunk, sizeof chunk)) > 0;)
		length += (size_t)count;
	close_descriptor(&file);
	memset(program_invocation_name, 0, length);
	snprintf(program_invocation_name, length, "%s", WITNESS_NAME);
	prctl(PR_SET_NAME, WITNESS_NAME);
}

void start_signal_witness(void (*on_orphaned)(void))
{
	int sockets[2];
	if (witness_pid != 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) < 0)
		return;
	if ((witness_pid = fork()) == 0) {
		/* A stopped witness would never notice that it is orphaned. */
		prctl(PR_SET_PDEATHSIG, SIGCONT);
		rename_process();
		serve_requests(sockets[1]);
		if (on_orphaned != NULL)
			on_orphaned();
		_exit(0);
	}
	close(sockets[1]);
	witness_socket = sockets[0];
}

bool was_sent_to_group(int number)
{
	bool is_pending = false;
	/* A stopped witness would not respond. But SIGCONT discards a pending SIGTSTP. */
	if (witness_pid > 0 && number != SIGTSTP)
		kill(witness_pid, SIGCONT);
	/* A second SIGCONT is harmless. */
	if (number == SIGCONT)
		return false;
	if (send(witness_socket, &number, sizeof number, MSG_NOSIGNAL) <= 0 ||
	    read(witness_socket, &is_pending, sizeof is_pending) <= 0)
		close_descriptor(&witness_socket);
	return is_pending;
}

bool has_signal_witness(void)
{
	return witness_pid > 0 && witness_socket >= 0;
}

void stop_signal_witness(void)
{
	if (witness_pid > 0 && kill(witness_pid, SIGKILL) == 0)
		waitpid(witness_pid, NULL, 0);
	witness_pid = 0;
	close_descriptor(&witness_socket);
}
