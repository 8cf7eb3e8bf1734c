/*
 * dsh-files: forwards the caller's files to commands on a remote node. The program has four modes:
 *
 *   dsh-files serve [--recipes] HOME_DIRECTORY COMMAND...
 *       The file server, on the local node. The agent starts one per remote node. HOME_DIRECTORY is the
 *       caller's home. COMMAND connects its standard input and output to `dshexec --files` on that node.
 *   dsh-files mount UID GIDS [--recipes]
 *       The remote filesystem. `dshexec --files` starts it on the remote node, with the caller's IDs.
 *   dsh-files probe UID
 *       Exits with status 0 if this node can mount for a caller with that ID, and otherwise with 1. dshd runs it.
 *   dsh-files peer
 *       Prints the ID of the user who is connected to the Unix socket on descriptor 3. dshd runs it.
 *
 * With --recipes, the file server rather than the remote kernel refuses changes to system directories.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "diagnostic.h"
#include "installation.h"
#include "mount/mount.h"
#include "serve/server.h"

const char program_name[] = "dsh-files";

static int print_peer_uid(int socket)
{
	struct ucred peer;
	socklen_t length = sizeof peer;
	return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &length) < 0 ||
	       printf("%u\n", peer.uid) < 0;
}

int main(int argc, char *argv[])
{
	lock_installation();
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
	if (argc == 2 && strcmp(argv[1], "peer") == 0)
		return print_peer_uid(3);
	print_diagnostic(
		"expected 'serve HOME_DIRECTORY COMMAND...', 'mount UID GIDS', 'probe UID' or 'peer'");
	return EXIT_NOT_STARTED;
}
