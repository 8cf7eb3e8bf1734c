/* Implements the probe of socket files. */
#include "socket-probe.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "descriptors.h"

int probe_socket_file(const char *path)
{
	/* Connecting a datagram socket sends nothing, and fails with EPROTOTYPE if the other has another type. */
	int probe = connect_unix_socket(path, SOCK_DGRAM);
	int error = probe < 0 ? errno : 0;
	close(probe);
	return error == EPROTOTYPE ? 0 : error;
}
