/* Implements the probes of Unix sockets. */
#include "socket-probe.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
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
