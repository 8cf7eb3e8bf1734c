/* dshexec-serve: the resident runner at the far end of a channel. `bin/dshexec --serve` starts it. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "diagnostic.h"
#include "descriptors.h"
#include "help.generated.h"
#include "installation.h"
#include "runner.h"
#include "tunnel.h"

const char program_name[] = "dshexec";

/* When this process ends, the leases of all jobs close, and their supervisors kill the commands. */
static void leave(int signal_number)
{
	(void)signal_number;
	_exit(0);
}

static void set_signals(void)
{
	static const int ends[] = {SIGHUP, SIGINT, SIGTERM};
	sigset_t none;
	for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i += 1)
		signal(ends[i], leave);
	signal(SIGPIPE, SIG_IGN);
	/* Supervisors are reaped by the kernel: their leases tell when they end. */
	signal(SIGCHLD, SIG_IGN);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

/*
 * Each job takes five descriptors; the usual limit of 1024 is too little for 300. Commands come with limits
 * of their own.
 */
static void raise_file_limit(void)
{
	struct rlimit files;
	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
}

/* Only for pipes and sockets: a terminal or a file may be shared with processes that expect it to block. */
static void unblock(int descriptor)
{
	struct stat status;
	if (fstat(descriptor, &status) == 0 && (S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode)))
		set_nonblocking(descriptor);
}

static int serve(void)
{
	int kept[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO};
	/* Commands must not inherit what the remote shell has left open. */
	close_descriptors_except(kept, sizeof kept / sizeof kept[0]);
	if (!fill_standard_descriptors()) {
		complain("cannot open /dev/null");
		return EXIT_NOT_STARTED;
	}
	hold_installation();
	set_signals();
	raise_file_limit();
	unblock(STDIN_FILENO);
	unblock(STDOUT_FILENO);
	return serve_agent(STDIN_FILENO, STDOUT_FILENO) ? 0 : EXIT_NOT_STARTED;
}

int main(int count, char *words[])
{
	if (count == 2 && strcmp(words[1], "--serve") == 0)
		return serve();
	if (count == 3 && strcmp(words[1], "--tunnel") == 0)
		return run_tunnel(strcmp(words[2], "own") == 0);
	if (count == 2 && strcmp(words[1], "--version") == 0)
		return puts("dshexec " DSH_VERSION) < 0 ? EXIT_NOT_STARTED : 0;
	if (count == 2 && (strcmp(words[1], "--help") == 0 || strcmp(words[1], "-h") == 0))
		return fputs(HELP_TEXT, stdout) < 0 || fflush(stdout) != 0 ? EXIT_NOT_STARTED : 0;
	complain("expected --serve or --version");
	return EXIT_NOT_STARTED;
}
