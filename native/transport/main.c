/*
 * dsh-transport: carries the channel and file forwarding between two nodes, over one ssh connection that can be
 * replaced at any time. ID is the transport's random name, which the agent chooses.
 *
 * On the local node, the agent runs:
 *
 *   dsh-transport local ID              the local end; descriptor 3 is the socket of the channel
 *   dsh-transport login ID SSH...       executes ssh as a new connection of the local end; descriptor 3 is a socket
 *                                       to that ssh until the remote end responds
 *   dsh-transport open ID ARGUMENTS     connects standard input to `dshexec ARGUMENTS` on the remote node
 *   dsh-transport lock                  locks the file on standard input, or fails if it is locked
 *
 * On the remote node, `dshexec --transport` runs:
 *
 *   dsh-transport start ID DSHEXEC      starts the remote end, with this login as its connection
 *   dsh-transport resume ID DSHEXEC     makes this login its connection; exits with status 123 if it is gone
 *   dsh-transport stop ID DSHEXEC       makes it exit, which kills its commands; status 123 confirms that
 */
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "control-socket.h"
#include "diagnostic.h"
#include "local.h"
#include "remote.h"

int main(int argc, char *argv[])
{
	set_diagnostic_prefix("dsh-transport");
	bool has_id = argc >= 3 && strlen(argv[2]) == TRANSPORT_ID_LENGTH;
	const char *mode = has_id ? argv[1] : "";
	const char *id = has_id ? argv[2] : "";
	if (argc == 2 && strcmp(argv[1], "lock") == 0)
		return flock(STDIN_FILENO, LOCK_EX | LOCK_NB) == 0 ? 0 : EXIT_NOT_STARTED;
	if (argc >= 4 && strcmp(mode, "login") == 0)
		return exec_login(id, argv + 3);
	/* The transport must outlast the commands that use it. It exits with the agent or the runner. */
	signal(SIGTERM, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	if (argc == 3 && strcmp(mode, "local") == 0)
		return run_local_end(id);
	if (argc == 4 && strcmp(mode, "open") == 0)
		return request_stream(id, argv[3]);
	if (argc == 4 && strcmp(mode, "start") == 0)
		return start_remote_end(id, argv[3]) ? run_remote_request(id, ATTACH_REQUEST)
		                                     : EXIT_NOT_STARTED;
	if (argc == 4 && strcmp(mode, "resume") == 0)
		return run_remote_request(id, ATTACH_REQUEST);
	if (argc == 4 && strcmp(mode, "stop") == 0)
		return run_remote_request(id, STOP_REQUEST);
	print_diagnostic("expected start, resume or stop, and an ID of %d characters", TRANSPORT_ID_LENGTH);
	return EXIT_NOT_STARTED;
}
