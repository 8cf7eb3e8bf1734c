/* Implements the probes of Unix sockets. */
#include "socket-probe.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

int probe_socket_file(const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
	/* Connecting a datagram socket sends nothing, and fails with EPROTOTYPE if the other has another type. */
	int probe = socket(AF_UNIX, SOCK_DGRAM, 0);
	int error = probe < 0 || connect(probe, (const void *)&address, sizeof address) < 0 ? errno : 0;
	close(probe);
	return error == EPROTOTYPE ? 0 : error;
}

int print_peer_uid(int socket)
{
	struct ucred peer;
	socklen_t length = sizeof peer;
	return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &length) < 0 ||
	       printf("%u\n", peer.uid) < 0;
}

int print_peer_name(int socket)
{
	struct sockaddr_un peer = {0};
	return getpeername(socket, (void *)&peer, &(socklen_t){sizeof peer}) < 0 ||
	       printf("%.*s", (int)sizeof peer.sun_path, peer.sun_path) < 0;
}
