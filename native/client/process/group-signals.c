/*
 * The kernel does not say whom a signal was addressed to. So a witness, an idle child in the same group, reports
 * whether it has the signal pending too. Linux signals the newest member of a group first.
 */
#include "group-signals.h"

#include <signal.h>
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

void start_signal_witness(const char *name, void (*on_orphaned)(void))
{
	int sockets[2];
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) < 0)
		return;
	if ((witness_pid = fork()) == 0) {
		/* `pkill dsh-make` must not look like a signal for the group. */
		prctl(PR_SET_NAME, WITNESS_NAME);
		memset((char *)name, '-', strlen(name));
		serve_requests(sockets[1]);
		on_orphaned();
		_exit(0);
	}
	close(sockets[1]);
	witness_socket = sockets[0];
}

bool was_sent_to_group(int number)
{
	bool is_pending = false;
	/* A second SIGCONT is harmless, and a stopped witness would not respond. */
	if (number == SIGCONT && witness_pid > 0)
		return kill(witness_pid, SIGCONT) < 0;
	return send(witness_socket, &number, sizeof number, MSG_NOSIGNAL) > 0 &&
	       read(witness_socket, &is_pending, sizeof is_pending) > 0 && is_pending;
}

void stop_signal_witness(void)
{
	if (witness_pid > 0 && kill(witness_pid, SIGKILL) == 0)
		waitpid(witness_pid, NULL, 0);
}
