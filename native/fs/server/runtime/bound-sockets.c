/* Binds sockets, and passes them on with SCM_RIGHTS. Each message holds a serial number and its socket. */
#include "bound-sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "descriptors.h"
#include "map.h"
#include "memory.h"
#include "output.h"
#include "server/protocol/control.generated.h"

/* The agent closes the oldest sockets, but may lag behind. */
enum { HELD_SOCKETS_MAX = 2 * BOUND_SOCKETS_MAX };

static bool has_channel;
static struct {
	pthread_mutex_t lock;
	/* Pointers to descriptors, by serial number. */
	struct map sockets;
	uint64_t last_serial;
} held = {.lock = PTHREAD_MUTEX_INITIALIZER};

void bound_sockets_init(void)
{
	struct stat status;
	has_channel = fstat(SOCKET_CHANNEL_DESCRIPTOR, &status) == 0 && S_ISSOCK(status.st_mode);
	if (!has_channel)
		return;
	fcntl(SOCKET_CHANNEL_DESCRIPTOR, F_SETFD, FD_CLOEXEC);
	set_nonblocking(SOCKET_CHANNEL_DESCRIPTOR);
}

/* Takes ownership of a socket and announces it. Returns false if too many are held. */
static bool hold_socket(int socket, const struct stat *file, uint32_t command)
{
	pthread_mutex_lock(&held.lock);
	uint64_t serial = ++held.last_serial;
	bool has_room = held.sockets.count < HELD_SOCKETS_MAX;
	if (has_room)
		map_put(&held.sockets, serial, memcpy(allocate(1, sizeof socket), &socket, sizeof socket));
	pthread_mutex_unlock(&held.lock);
	if (has_room)
		send_to_agent(0, EVENT_BOUND_SOCKET " %u %ju %ju:%ju", command, (uintmax_t)serial,
		              (uintmax_t)file->st_dev, (uintmax_t)file->st_ino);
	return has_room;
}

int make_socket_file(int directory, const char *name, mode_t mode, uint32_t command)
{
	struct stat file;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int length =
		snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s", directory, name);
	if (!has_channel || length >= (int)sizeof address.sun_path)
		return mknodat(directory, name, mode, 0);
	int bound = socket(AF_UNIX, SOCK_STREAM, 0);
	/* The file gets the mode of the socket. */
	bool is_bound = bound >= 0 && fchmod(bound, mode & 0777) == 0 &&
	                bind(bound, (const void *)&address, sizeof address) == 0;
	if (is_bound && fstatat(directory, name, &file, AT_SYMLINK_NOFOLLOW) == 0 &&
	    hold_socket(bound, &file, command))
		return 0;
	close_descriptor(&bound);
	errno = errno == EADDRINUSE ? EEXIST : errno;
	return is_bound ? 0 : -1;
}

void release_bound_socket(uint64_t serial, bool should_pass)
{
	pthread_mutex_lock(&held.lock);
	int *socket = map_remove(&held.sockets, serial);
	pthread_mutex_unlock(&held.lock);
	if (socket == NULL)
		return;
	if (should_pass)
		send_descriptors(SOCKET_CHANNEL_DESCRIPTOR, &(struct iovec){&serial, sizeof serial}, 1,
		                 socket, 1);
	close(*socket);
	free(socket);
}

int exec_with_bound_socket(uint64_t serial, char *const argv[])
{
	uint64_t received;
	int socket = -1;
	/* The channel may still hold a socket whose receiver has failed. */
	do {
		close_descriptor(&socket);
		poll(&(struct pollfd){.fd = SOCKET_CHANNEL_DESCRIPTOR, .events = POLLIN}, 1, -1);
		if (receive_descriptors(SOCKET_CHANNEL_DESCRIPTOR,
		                        &(struct iovec){&received, sizeof received}, 1, &socket, 1,
		                        MSG_CMSG_CLOEXEC) != sizeof received)
			return EXIT_FAILURE;
	} while (received != serial);
	if (dup2(socket, SOCKET_CHANNEL_DESCRIPTOR) >= 0)
		execv(argv[0], argv);
	return EXIT_FAILURE;
}
