/* Binds sockets, and sends them over Node.js's IPC channel, which is the only way for it to receive a descriptor. */
#include "bound-sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "descriptors.h"

static int agent_channel = -1;

void bound_sockets_init(void)
{
	const char *number = getenv("NODE_CHANNEL_FD");
	if (number == NULL)
		return;
	agent_channel = atoi(number);
	fcntl(agent_channel, F_SETFD, FD_CLOEXEC);
	fcntl(agent_channel, F_SETFL, 0);
	/* Node.js acknowledges each descriptor, and ignores it if that fails. */
	shutdown(agent_channel, SHUT_RD);
}

/* The message is what `process.send(message, handle)` would write. */
static void send_to_agent(int socket, const struct stat *file, uint32_t command)
{
	char line[160];
	int length = snprintf(line, sizeof line,
	                      "{\"cmd\":\"NODE_HANDLE\",\"type\":\"net.Native\","
	                      "\"msg\":{\"commandId\":%u,\"fileId\":\"%ju:%ju\"}}\n",
	                      command, (uintmax_t)file->st_dev, (uintmax_t)file->st_ino);
	send_descriptors(agent_channel, &(struct iovec){line, (size_t)length}, 1, &socket, 1);
}

int make_socket_file(int directory, const char *name, mode_t mode, uint32_t command)
{
	struct stat file;
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	int length =
		snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/%s", directory, name);
	if (agent_channel < 0 || length >= (int)sizeof address.sun_path)
		return mknodat(directory, name, mode, 0);
	int bound = socket(AF_UNIX, SOCK_STREAM, 0);
	/* The file gets the mode of the socket. */
	bool is_bound = bound >= 0 && fchmod(bound, mode & 0777) == 0 &&
	                bind(bound, (const void *)&address, sizeof address) == 0;
	if (is_bound && fstatat(directory, name, &file, AT_SYMLINK_NOFOLLOW) == 0)
		send_to_agent(bound, &file, command);
	close_descriptor(&bound);
	errno = errno == EADDRINUSE ? EEXIST : errno;
	return is_bound ? 0 : -1;
}
