/*
 * The entry point of dshexec-serve, the runner at the remote end of a channel. `bin/dshexec --serve` starts it.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "constants.generated.h"
#include "descriptors.h"
#include "diagnostic.h"
#include "help.generated.h"
#include "installation.h"
#include "runner.h"
#include "signal-set.h"
#include "tunnel.h"

/* Returns a signalfd(2) descriptor for the signals that serve_agent handles. */
static int set_signals(void)
{
	const sigset_t *handled = SIGNAL_SET(SIGTERM, SIGHUP, SIGINT);
	signal(SIGPIPE, SIG_IGN);
	/*
	 * Let the kernel reap supervisors. The runner learns that a supervisor has exited when its socket
	 * closes.
	 */
	signal(SIGCHLD, SIG_IGN);
	sigprocmask(SIG_SETMASK, handled, NULL);
	return signalfd(-1, handled, SFD_CLOEXEC | SFD_NONBLOCK);
}

/*
 * Makes a descriptor non-blocking if it is a pipe or a socket. A terminal or a file is left alone, because it
 * may be shared with processes that expect it to block.
 */
static void set_nonblocking_if_pipe_or_socket(int descriptor)
{
	struct stat status;
	if (fstat(descriptor, &status) == 0 && (S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode)))
		set_nonblocking(descriptor);
}

static int serve(int input, int output)
{
	if (!open_missing_standard_descriptors()) {
		print_diagnostic("cannot open /dev/null");
		return EXIT_NOT_STARTED;
	}
	lock_installation();
	/* Each job needs five descriptors. Commands get their caller's limits, not the raised one. */
	raise_file_limit();
	set_nonblocking_if_pipe_or_socket(input);
	set_nonblocking_if_pipe_or_socket(output);
	return serve_agent(input, output, set_signals()) ? 0 : EXIT_NOT_STARTED;
}

int main(int argc, char *argv[])
{
	set_diagnostic_prefix("dshexec");
	if (argc == 2 && strcmp(argv[1], "--serve") == 0) {
		/* Commands must not inherit descriptors that the remote shell left open. */
		close_descriptors_except((int[]){STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}, 3);
		return serve(STDIN_FILENO, STDOUT_FILENO);
	}
	/* See client/remote/local-runner.c. */
	int channel;
	if (argc == 3 && strcmp(argv[1], "--local") == 0 && sscanf(argv[2], "%9d", &channel) == 1) {
		prctl(PR_SET_NAME, LOCAL_RUNNER_NAME);
		fcntl(channel, F_SETFD, FD_CLOEXEC);
		return serve(channel, channel);
	}
	if (argc == 3 && strcmp(argv[1], "--tunnel") == 0)
		return run_tunnel(strcmp(argv[2], "own") == 0);
	if (argc == 2 && strcmp(argv[1], "--version") == 0)
		return puts("dshexec " DSH_VERSION) < 0 ? EXIT_NOT_STARTED : 0;
	if (argc == 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0))
		return fputs(HELP_TEXT, stdout) < 0 || fflush(stdout) != 0 ? EXIT_NOT_STARTED : 0;
	print_diagnostic("expected --serve or --version");
	return EXIT_NOT_STARTED;
}
