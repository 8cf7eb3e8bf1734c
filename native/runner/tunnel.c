#include "tunnel.h"

#include <poll.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "complain.h"

enum { PIECE_BYTES = 16384 };

static bool connect_to(int daemon, const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	strncpy(address.sun_path, path, sizeof address.sun_path - 1);
	return connect(daemon, (struct sockaddr *)&address, sizeof address) == 0;
}

/* It may block, since daemons always read. */
static bool copy_piece(int from, int to)
{
	char piece[PIECE_BYTES];
	ssize_t length = read(from, piece, sizeof piece);
	return length > 0 && write(to, piece, (size_t)length) == length;
}

int run_tunnel(const char *path)
{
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
