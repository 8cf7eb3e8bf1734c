/* Implements `dshexec --tunnel`, which relays bytes between ssh and the daemon's tunnel socket. */
#include "tunnel.h"

#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "constants.generated.h"
#include "descriptors.h"
#include "diagnostic.h"
#include "installation.h"
#include "private-directory.h"

enum { CHUNK_BYTES = 16384 };

/*
 * Finds the daemon's tunnel socket. Tries the same daemons in the same order as src/clients/daemon/control-client.ts:
 * the one at $DSH_SOCKET, the user's own (in a single-user cluster), and the system-wide one.
 */
static void find_socket(bool prefers_user_daemon, char *path, size_t size)
{
	struct private_directory private_directory;
	const char *configured = getenv("DSH_SOCKET");
	int directory = prefers_user_daemon ? open_private_directory(&private_directory, PRIVATE_TEMPORARY,
	                                                             NULL, PRIVATE_MUST_EXIST)
	                                    : -1;
	if (configured != NULL && configured[0] != '\0')
		snprintf(path, size, "%s" TUNNEL_SUFFIX, configured);
	else if (directory >= 0 && faccessat(directory, DAEMON_SOCKET_NAME, F_OK, 0) == 0)
		snprintf(path, size, "%s/" DAEMON_SOCKET_NAME TUNNEL_SUFFIX, private_directory.path);
	else
		snprintf(path, size, SYSTEM_SOCKET TUNNEL_SUFFIX);
	if (directory >= 0)
		close(directory);
}

/* Copies one chunk. A blocking write is safe, because the daemons at both ends never stop reading. */
static bool copy_chunk(int from, int to)
{
	char chunk[CHUNK_BYTES];
	ssize_t length = read(from, chunk, sizeof chunk);
	return length > 0 && write(to, chunk, (size_t)length) == length;
}

int run_tunnel(bool prefers_user_daemon)
{
	char path[PATH_MAX + 16];
	lock_installation();
	find_socket(prefers_user_daemon, path, sizeof path);
	int daemon_socket = connect_unix_socket(path, SOCK_STREAM);
	if (daemon_socket < 0) {
		print_diagnostic("cannot connect to dshd at %s", path);
		return EXIT_NOT_STARTED;
	}
	struct pollfd ends[] = {{.fd = STDIN_FILENO, .events = POLLIN},
	                        {.fd = daemon_socket, .events = POLLIN}};
	bool is_open = true;
	while (is_open && poll(ends, 2, -1) > 0)
		is_open = (ends[0].revents == 0 || copy_chunk(STDIN_FILENO, daemon_socket)) &&
		          (ends[1].revents == 0 || copy_chunk(daemon_socket, STDOUT_FILENO));
	return 0;
}
