/* Speaks to the reporter over a socket, in the protocol that src/build-report/main.ts describes. */
#include "reporter.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "installation.h"
#include "options/option-values.h"
#include "recipe/build-log.h"

enum { FINISH_TIMEOUT_MS = 30000, REPORTED_CPU_MS_MIN = 1000 };

static struct {
	const char *name;
	int64_t start_ms;
	int log, trace, socket;
	pid_t pid;
	bool is_request_pending;
	/* What the reporter has written, apart from complete status lines. */
	char output[16384];
} reporter = {.trace = -1, .socket = -1};

/*
 * Moves a descriptor above 2, and returns its new number or -1. The caller may have closed a standard
 * descriptor, and the reporter needs those for its socket.
 */
static int move_above_stderr(int descriptor)
{
	int moved = descriptor < 0 ? -1 : duplicate_above_stderr(descriptor);
	if (moved >= 0)
		close(descriptor);
	return moved;
}

const char *prepare_reporter(const struct build_options *options)
{
	static char log_path[64];
	const char *trace_path = options->trace_path;
	reporter.name = options->name;
	reporter.start_ms = now_ms();
	if (trace_path != NULL &&
	    (reporter.trace = move_above_stderr(open(trace_path, O_WRONLY | O_CREAT | O_TRUNC, 0666))) < 0)
		usage_error("--dsh-trace=%s: %s; name a file that you can write", trace_path,
		            strerror(errno));
	reporter.log = move_above_stderr(memfd_create("dsh-build-log", MFD_ALLOW_SEALING));
	if (fcntl(reporter.log, F_ADD_SEALS, BUILD_LOG_SEALS) == 0)
		snprintf(log_path, sizeof log_path, "/proc/%d/fd/%d", getpid(), reporter.log);
	return log_path;
}

static _Noreturn void exec_reporter(int socket)
{
	char numbers[64];
	snprintf(numbers, sizeof numbers, "%" PRId64 " %d %d %d", reporter.start_ms, reporter.log,
	         reporter.trace, isatty(STDERR_FILENO));
	/* The reporter must outlive Ctrl-C, and Node.js must not restore the terminal's modes when it exits. */
	setsid();
	for (int descriptor = 0; descriptor <= STDERR_FILENO; descriptor += 1)
		dup2(socket, descriptor);
	fcntl(reporter.log, F_SETFD, 0);
	fcntl(reporter.trace, F_SETFD, 0);
	unsetenv("LD_PRELOAD");
	exec_script("build-report.cjs", (char *[]){(char *)reporter.name, numbers, NULL});
}

static void start_reporter(void)
{
	int sockets[2];
	if (reporter.pid != 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) < 0)
		return;
	if ((reporter.pid = fork()) == 0)
		exec_reporter(move_above_stderr(sockets[1]));
	close(sockets[1]);
	reporter.socket = sockets[0];
}

void request_status(unsigned columns)
{
	if (reporter.is_request_pending || !isatty(STDERR_FILENO) || lseek(reporter.log, 0, SEEK_END) <= 0)
		return;
	start_reporter();
	dprintf(reporter.socket, "status %" PRId64 " %u\n", now_ms(), columns);
	reporter.is_request_pending = true;
}

int reporter_descriptor(void)
{
	return reporter.socket;
}

void read_from_reporter(void (*on_status)(const char *text))
{
	char *output = reporter.output, *end = output + strlen(output);
	ssize_t count = read(reporter.socket, end, sizeof reporter.output - 1 - strlen(output));
	if (count <= 0) {
		close_descriptor(&reporter.socket);
		on_status("");
		return;
	}
	end[count] = '\0';
	if (output[0] != '\t' || (end = strchr(output, '\n')) == NULL)
		return;
	*end = '\0';
	on_status(output + 1);
	memmove(output, end + 1, strlen(end + 1) + 1);
	reporter.is_request_pending = false;
}

static void ignore_status(const char *text)
{
	(void)text;
}

bool finish_report(uint32_t local_cpu_ms, bool has_succeeded)
{
	int status = 1;
	/* A command that has worked hard without running a recipe needs an explanation too. */
	if (reporter.trace >= 0 || local_cpu_ms >= REPORTED_CPU_MS_MIN)
		start_reporter();
	if (reporter.pid <= 0)
		return false;
	dprintf(reporter.socket, "finish %" PRId64 " %" PRIu32 " %d\n", now_ms(), local_cpu_ms,
	        has_succeeded);
	while (reporter.socket >= 0 &&
	       poll(&(struct pollfd){reporter.socket, POLLIN, 0}, 1, FINISH_TIMEOUT_MS) != 0)
		read_from_reporter(ignore_status);
	if (reporter.socket >= 0)
		kill(reporter.pid, SIGKILL);
	waitpid(reporter.pid, &status, 0);
	fputs(reporter.output, stderr);
	return status == 0;
}
