/* Waits for the build tool, and meanwhile forwards signals to it and refreshes the status line. */
#include "supervisor.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "frame.h"
#include "installation.h"
#include "options/option-values.h"
#include "process/group-signals.h"
#include "process/signals.h"
#include "reporter.h"
#include "status-line.h"
#include "usage.h"

enum {
	REFRESH_INTERVAL_MS = 250,
	/* The status with which make reports any error. */
	EXIT_TRACE_FAILED = 2,
};

static struct signals signals;

static void handle_signals(pid_t tool)
{
	for (int number; (number = signals_next(&signals)) != 0;) {
		if (number == SIGWINCH)
			refresh_status_line();
		if (number == CANCEL_SIGNAL)
			kill(tool, SIGTERM);
		else if (number != SIGCHLD && !was_sent_to_group(number))
			kill(tool, number);
	}
}

/* Waits for the build tool while handling signals and refreshing the status line. Returns its wait status. */
static int wait_for_tool(pid_t tool, struct rusage *usage)
{
	int64_t refresh_ms = now_ms() + REFRESH_INTERVAL_MS;
	for (int status;;) {
		if (wait4(tool, &status, WNOHANG | WUNTRACED, usage) == tool) {
			hide_status_line();
			if (!WIFSTOPPED(status))
				return status;
			/* Whoever has sent SIGSTOP to the tool alone will not continue this process. */
			if (WSTOPSIG(status) != SIGSTOP) {
				stop_by_signal(WSTOPSIG(status), false);
				kill(tool, SIGCONT);
			}
		}
		struct pollfd watched[] = {{signals.descriptor, POLLIN, 0},
		                           {reporter_descriptor(), POLLIN, 0}};
		poll(watched, 2, ms_until(refresh_ms));
		handle_signals(tool);
		if (watched[1].revents != 0)
			read_from_reporter(set_status_line);
		if (ms_until(refresh_ms) == 0) {
			request_status(terminal_size().ws_col);
			refresh_ms = now_ms() + REFRESH_INTERVAL_MS;
		}
	}
}

static _Noreturn void supervise(pid_t tool, const struct build_options *options)
{
	struct rusage usage;
	lock_installation();
	sigaddset(&signals.watched, SIGCHLD);
	sigprocmask(SIG_BLOCK, &signals.watched, NULL);
	signalfd(signals.descriptor, &signals.watched, 0);
	/* This process forwards SIGTERM, so the termination sequence must not take it for a client. */
	prctl(PR_SET_NAME, options->name);
	start_signal_witness(restore_terminal);
	int status = wait_for_tool(tool, &usage);
	stop_signal_witness();
	/* The signal that has ended the build must not suppress the summary, but another one may. */
	while (signals_next(&signals) != 0)
		continue;
	signal(SIGPIPE, SIG_IGN);
	signals_unblock(&signals);
	struct usage total = {0};
	usage_add(&total, &usage);
	bool is_reported = finish_report(clamp_ms(total.cpu_us / 1000), status == 0);
	if (WIFSIGNALED(status))
		die_by_signal(WTERMSIG(status));
	_exit(status == 0 && !is_reported && options->trace_path != NULL ? EXIT_TRACE_FAILED
	                                                                 : WEXITSTATUS(status));
}

void fork_build_supervisor(const struct build_options *options, struct build_context *build)
{
	build->log_path = prepare_reporter(options);
	build->is_traced = options->trace_path != NULL;
	/* If the caller ignores SIGCHLD, the kernel would reap the tool first. */
	void (*child_handler)(int) = signal(SIGCHLD, SIG_DFL);
	pid_t tool = signals_block(&signals) ? fork() : -1;
	if (tool < 0)
		usage_error("cannot start %s: %s", options->command[0], strerror(errno));
	if (tool > 0)
		supervise(tool, options);
	/* SIGKILL cannot be forwarded. */
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	signal(SIGCHLD, child_handler);
	signals_unblock(&signals);
}
