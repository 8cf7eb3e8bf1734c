/*
 * dsh-files: forwards the caller's files and sockets to commands on a remote node. Its modes are:
 *
 *   dsh-files serve [--recipes] HOME_DIRECTORY COMMAND...
 *       The file server, on the local node. The agent starts one per remote node. HOME_DIRECTORY is the
 *       caller's home. COMMAND connects its standard input and output to `dshexec --files` on that node.
 *   dsh-files mount UID GIDS [--recipes]
 *       The remote filesystem. `dshexec --files` starts it on the remote node, with the caller's IDs.
 *   dsh-files probe UID
 *       Exits with status 0 if this node can mount for a caller with that ID, and otherwise with 1. dshd runs it.
 *   dsh-files sockets PID
 *       Hands standard input to the syscall broker of the mount with this PID. `dshexec --sockets` runs it.
 *   dsh-files sockets probe
 *       Prints why this node cannot forward sockets, if it cannot. `dshctl doctor` runs it.
 *   dsh-files bound
 *       Prints the result of probe_socket_file for the file on descriptor 3 (src/os/sockets/unix-sockets.ts).
 *
 * With --recipes, the file server rather than the remote kernel refuses changes to system directories.
 */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/support.h"
#include "diagnostic.h"
#include "installation.h"
#include "node/namespace/mount-namespace.h"
#include "node/session/mount.h"
#include "server/session/serve.h"
#include "socket-probe.h"

static int print_forwarding_obstacle(void)
{
	const char *obstacle = find_forwarding_obstacle();
	return obstacle != NULL && puts(obstacle) < 0;
}

int main(int argc, char *argv[])
{
	set_diagnostic_prefix("dsh-files");
	lock_installation();
	/* Commands need their files most when they are told to stop. This process exits with its connection. */
	signal(SIGTERM, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	if (argc > 4 && strcmp(argv[1], "serve") == 0 && strcmp(argv[2], "--recipes") == 0)
		return run_server(argv + 3, true);
	if (argc > 3 && strcmp(argv[1], "serve") == 0)
		return run_server(argv + 2, false);
	bool is_for_recipes = argc == 5 && strcmp(argv[4], "--recipes") == 0;
	if ((argc == 4 || is_for_recipes) && strcmp(argv[1], "mount") == 0)
		return run_mount((struct caller_ids){(uid_t)strtoul(argv[2], NULL, 10), argv[3]},
		                 is_for_recipes);
	if (argc == 3 && strcmp(argv[1], "probe") == 0)
		return namespace_probe((struct caller_ids){(uid_t)strtoul(argv[2], NULL, 10), argv[2]}) ? 0
		                                                                                        : 1;
	if (argc == 2 && strcmp(argv[1], "bound") == 0)
		return printf("%d\n", probe_socket_file("/proc/self/fd/3")) < 0;
	if (argc == 3 && strcmp(argv[1], "sockets") == 0)
		return strcmp(argv[2], "probe") == 0 ? print_forwarding_obstacle()
		                                     : attach_socket_stream(strtoull(argv[2], NULL, 10));
	print_diagnostic(
		"expected 'serve HOME_DIRECTORY COMMAND...', 'mount UID GIDS', 'sockets PID' or a probe");
	return EXIT_NOT_STARTED;
}
