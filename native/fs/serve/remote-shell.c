/*
 * Starts the remote shell (normally ssh) that runs `dsh-files mount`, and skips any output that precedes the
 * protocol.
 */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "diagnostic.h"
#include "server.h"

int start_remote_shell(char *const argv[])
{
	int ends[2];
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
		return -1;
	pid_t shell = fork();
	if (shell == 0) {
		/*
		 * Terminate the remote shell when the file server exits, because a hung ssh login would not
		 * notice the exit.
		 */
		prctl(PR_SET_PDEATHSIG, SIGTERM);
		dup2(ends[1], STDIN_FILENO);
		dup2(ends[1], STDOUT_FILENO);
		execvp(argv[0], argv);
		print_diagnostic("cannot run %s: %s", argv[0], strerror(errno));
		_exit(EXIT_NOT_FOUND);
	}
	close(ends[1]);
	return shell < 0 ? -1 : ends[0];
}

bool skip_preamble(struct wire *wire, bool *is_found)
{
	static const char preamble[] = FILES_PREAMBLE;
	const uint8_t *start = buffer_front(&wire->received);
	size_t length = buffer_length(&wire->received);
	const uint8_t *at = length == 0 ? NULL : memmem(start, length, preamble, sizeof preamble - 1);
	*is_found = at != NULL;
	if (at == NULL)
		return length < MESSAGE_BYTES_LIMIT;
	/* Copy to a new buffer, because messages must be aligned to 8 bytes. */
	struct buffer rest = {0};
	at += sizeof preamble - 1;
	buffer_append(&rest, at, length - (size_t)(at - start));
	buffer_free(&wire->received);
	wire->received = rest;
	return true;
}
