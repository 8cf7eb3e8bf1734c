/* Starts the command that connects to `dsh-files mount`, normally `dsh-transport open`. */
#include "remote-shell.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "diagnostic.h"

int start_remote_shell(char *const argv[])
{
	int ends[2];
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
		return -1;
	pid_t shell = fork();
	if (shell == 0) {
		dup2(ends[1], STDIN_FILENO);
		dup2(ends[1], STDOUT_FILENO);
		execvp(argv[0], argv);
		print_diagnostic("cannot run %s: %s", argv[0], strerror(errno));
		_exit(EXIT_NOT_FOUND);
	}
	close(ends[1]);
	return shell < 0 ? -1 : ends[0];
}
