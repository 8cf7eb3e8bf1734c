/* Passes requests and descriptors over an abstract Unix socket, between processes of one user. */
#include "control-socket.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "constants.generated.h"
#include "descriptors.h"

enum { BACKLOG = 16, TIMEOUT_SECONDS = 5 };

static socklen_t make_address(struct sockaddr_un *address, enum transport_end end, const char *id)
{
	*address = (struct sockaddr_un){.sun_family = AF_UNIX};
	int length = snprintf(address->sun_path + 1, sizeof address->sun_path - 1,
	                      TRANSPORT_SOCKET_PREFIX "%c%.*s", end, TRANSPORT_ID_LENGTH / 2, id);
	return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)length);
}

static bool is_same_user(int socket)
{
	struct ucred peer;
	socklen_t length = sizeof peer;
	return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0 && peer.uid == geteuid();
}

/* Bounds the wait for a peer that has been stopped. `option` is SO_RCVTIMEO or SO_SNDTIMEO. */
static void set_timeout(int socket, int option)
{
	struct timeval timeout = {.tv_sec = TIMEOUT_SECONDS};
	setsockopt(socket, SOL_SOCKET, option, &timeout, sizeof timeout);
}

int control_listen(enum transport_end end, const char *id)
{
	struct sockaddr_un address;
	socklen_t length = make_address(&address, end, id);
	int listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	bool is_listening = listener >= 0 && bind(listener, (struct sockaddr *)&address, length) == 0 &&
	                    listen(listener, BACKLOG) == 0;
	return is_listening ? listener : -1;
}

static bool receive_request(struct control_request *request, const char *id)
{
	char received_id[TRANSPORT_ID_LENGTH];
	struct iovec parts[] = {{received_id, sizeof received_id}, {request->text, sizeof request->text - 1}};
	set_timeout(request->socket, SO_RCVTIMEO);
	/* With MSG_TRUNC, the result is the full length of a message that does not fit. */
	ssize_t length = receive_descriptors(request->socket, parts, 2, request->descriptors, 2,
	                                     MSG_CMSG_CLOEXEC | MSG_TRUNC);
	if (length < TRANSPORT_ID_LENGTH || length >= TRANSPORT_ID_LENGTH + CONTROL_TEXT_BYTES ||
	    request->descriptors[1] < 0)
		return false;
	request->text[length - TRANSPORT_ID_LENGTH] = '\0';
	return memcmp(received_id, id, sizeof received_id) == 0;
}

bool control_accept(int listener, const char *id, struct control_request *request)
{
	request->descriptors[0] = request->descriptors[1] = -1;
	request->socket = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	if (request->socket >= 0 && is_same_user(request->socket) && receive_request(request, id))
		return true;
	close_descriptor(&request->socket);
	close_descriptor(&request->descriptors[0]);
	close_descriptor(&request->descriptors[1]);
	return false;
}

int control_send(enum transport_end end, const char *id, const char *text, const int descriptors[2])
{
	struct sockaddr_un address;
	socklen_t length = make_address(&address, end, id);
	int connection = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	set_timeout(connection, SO_SNDTIMEO);
	if (connection < 0 || connect(connection, (struct sockaddr *)&address, length) < 0)
		return -1;
	/* Another user may have taken the address after the end has exited. */
	errno = ECONNREFUSED;
	if (!is_same_user(connection))
		return -1;
	struct iovec parts[] = {{(char *)id, TRANSPORT_ID_LENGTH}, {(char *)text, strlen(text)}};
	return send_descriptors(connection, parts, 2, descriptors, 2) ? connection : -1;
}
