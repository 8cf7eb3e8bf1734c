#include "tunnel.h"

#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "diagnostic.h"
#include "installation.h"
#include "private-directory.h"

enum { PIECE_BYTES = 16384 };

/* Searches as src/system/control-client.ts does: $DSH_SOCKET, the user's own daemon, the system's. */
static void find_socket(bool prefers_own, char *path, size_t size)
{
	struct own_directory own;
	const char *named = getenv("DSH_SOCKET");
	int directory = prefers_own ? open_own_directory(&own, OWN_TEMPORARY, NULL, OWN_EXISTING) : -1;
	if (named != NULL && named[0] != '\0')
		snprintf(path, size, "%s.ssh", named);
	else if (directory >= 0 && faccessat(directory, "dshd.sock", F_OK, 0) == 0)
		snprintf(path, size, "%s/dshd.sock.ssh", own.path);
	else
		snprintf(path, size, "/run/dsh/dshd.sock.ssh");
	if (directory >= 0)
		close(directory);
}

static bool connect_to(int daemon, const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	memcpy(address.sun_path, path, strnlen(path, sizeof address.sun_path - 1));
	return connect(daemon, (struct sockaddr *)&address, sizeof address) == 0;
}

/* It may block, since daemons always read. */
static bool copy_piece(int from, int to)
{
	char piece[PIECE_BYTES];
	ssize_t length = read(from, piece, sizeof piece);
	return length > 0 && write(to, piece, (size_t)length) == length;
}

int run_tunnel(bool prefers_own)
{
	char path[PATH_MAX + 16];
	hold_installation();
	find_socket(prefers_own, path, sizeof path);
	int daemon = socket(AF_UNIX, SOCK_STREAM, 0);
	if (!connect_to(daemon, path)) {
		complain("no dshd answers at %s", path);
		return EXIT_NOT_STARTED;
	}
	struct pollfd ends[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.fd = daemon, .events = POLLIN}};
	bool is_open = true;
	while (is_open && poll(ends, 2, -1) > 0)
		is_open = (ends[0].revents == 0 || copy_piece(STDIN_FILENO, daemon)) &&
		          (ends[1].revents == 0 || copy_piece(daemon, STDOUT_FILENO));
	return 0;
}
