/* Binds sockets, and passes them to the agent with SCM_RIGHTS. */
#include "bound-sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "descriptors.h"
#include "output.h"
#include "server/protocol/control.generated.h"

enum { SOCKET_CHANNEL_DESCRIPTOR = STDERR_FILENO + 1 };

static bool has_channel;

void bound_sockets_init(void)
{
	struct stat status;
	has_channel = fstat(SOCKET_CHANNEL_DESCRIPTOR, &status) == 0 && S_ISSOCK(status.st_mode);
	if (has_channel)
		fcntl(SOCKET_CHANNEL_DESCRIPTOR, F_SETFD, FD_CLOEXEC);
}

static void pass_to_agent(int socket, const struct stat *file, uint32_t command)
{
	char text[64];
	int length = snprintf(text, sizeof text, "%u %ju:%ju", command, (uintmax_t)file->st_dev,
	                      (uintmax_t)file->st_ino);
	if (send_descriptors(SOCKET_CHANNEL_DESCRIPTOR, &(struct iovec){text, (size_t)length}, 1, &socket, 1))
		send_to_agent(0, EVENT_BOUND_SOCKET " %u ", command);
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
	if (is_bound && fstatat(directory, name, &file, AT_SYMLINK_NOFOLLOW) == 0)
		pass_to_agent(bound, &file, command);
	close_descriptor(&bound);
	errno = errno == EADDRINUSE ? EEXIST : errno;
	return is_bound ? 0 : -1;
}
