/* Follows a batch job from its plan to its last process, and serves its channel all the while. */
#include "batch-runner.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "batch-script.h"
#include "clock.h"
#include "descriptors.h"
#include "diagnostic.h"
#include "environment.h"
#include "frames.generated.h"
#include "installation.h"
#include "job-channel.h"
#include "job-processes.h"
#include "process-status.h"
#include "process-tree.h"
#include "signal-set.h"

/* How long to wait for the reason of a termination. An outage must not hold up the job. */
enum { QUERY_TIMEOUT_MS = 5000 };

struct attempt {
	struct job_directory directory;
	struct job_channel channel;
	struct batch_processes processes;
	struct attempt_plan plan;
	pid_t parent;
	/* A signalfd(2) from the start of the script or step on, and otherwise -1. */
	int signals;
	/* The job's standard error. */
	int error;
	/* The status of the script or step, as wait(2) encodes it, once it has exited. */
	bool has_exited;
	int status;
	bool has_received_sigint, has_received_sigterm, has_explained_sigterm;
};

static void on_job_signal(void *context, int number, const char *target)
{
	signal_job(&((struct attempt *)context)->processes, number, target);
}

static void on_sigterm(struct attempt *attempt)
{
	attempt->has_received_sigterm = true;
	if (getppid() == attempt->parent)
		kill(attempt->parent, CANCEL_SIGNAL);
	if (has_step_parent(&attempt->processes))
		kill(attempt->processes.step_parent, CANCEL_SIGNAL);
}

static void handle_signals(struct attempt *attempt)
{
	int status;
	for (pid_t child; (child = waitpid(-1, &status, WNOHANG)) > 0;) {
		if (child == attempt->directory.guard)
			attempt->directory.guard = 0;
		if (child == attempt->processes.script && !attempt->has_exited) {
			attempt->has_exited = true;
			attempt->status = status;
		}
	}
	/* These come second, because the signal that has ended the script was sent to this process before. */
	struct signalfd_siginfo information;
	bool has_more_children = false;
	while (read(attempt->signals, &information, sizeof information) > 0) {
		has_more_children |= information.ssi_signo == SIGCHLD;
		if (information.ssi_signo == SIGTERM)
			on_sigterm(attempt);
		/* `dshctl kill -s INT` cancels the job, so it arrives as a signal and not through the channel. */
		if (information.ssi_signo == SIGINT) {
			attempt->has_received_sigint = true;
			signal_job(&attempt->processes, SIGINT, "command");
		}
	}
	if (has_more_children)
		handle_signals(attempt);
}

/* Serves the channel and the signals once. Returns whether `awaited`, which may be -1, has become readable. */
static bool serve(struct attempt *attempt, int awaited, int timeout_ms)
{
	struct pollfd others[] = {{attempt->signals, POLLIN, 0}, {awaited, POLLIN, 0}};
	poll_channel(&attempt->channel, others, 2, timeout_ms);
	if (others[0].revents != 0)
		handle_signals(attempt);
	return others[1].revents != 0;
}

/* Makes a request to the job service. Returns false if there is no valid response by the deadline. */
static bool ask(struct attempt *attempt, const char *op, const struct buffer *strings, int64_t deadline_ms,
                struct buffer *response)
{
	struct job_channel *channel = &attempt->channel;
	send_channel_request(channel, op, strings);
	while (buffer_length(&channel->request) > 0 && !channel->has_ended && now_ms() < deadline_ms)
		serve(attempt, -1, ms_until(deadline_ms));
	return take_channel_response(channel, response);
}

/* Returns whether the service has begun to terminate the job. If `shows_notice`, the job's output says why. */
static bool query_termination(struct attempt *attempt, bool shows_notice)
{
	struct buffer host = {0}, response = {0};
	buffer_append(&host, host_name(), strlen(host_name()) + 1);
	bool has_response = ask(attempt, "explain", &host, now_ms() + QUERY_TIMEOUT_MS, &response);
	/* A flag, and the notice. A full disk must not change the job's exit status. */
	const char *text = (const char *)buffer_front(&response);
	bool is_terminating = has_response && text[0] == '1';
	if (has_response && shows_notice)
		(void)!write(attempt->error, text + 2, buffer_length(&response) - 2);
	buffer_free(&host);
	buffer_free(&response);
	return is_terminating;
}

/* Serves once, as `serve` does, and puts the reason of a SIGTERM into the job's output. */
static bool serve_job(struct attempt *attempt, int awaited, int timeout_ms)
{
	bool is_readable = serve(attempt, awaited, timeout_ms);
	if (attempt->has_received_sigterm && !attempt->has_explained_sigterm) {
		attempt->has_explained_sigterm = true;
		query_termination(attempt, true);
	}
	return is_readable;
}

static void watch_signals(struct attempt *attempt)
{
	const sigset_t *handled = SIGNAL_SET(SIGCHLD, SIGINT, SIGTERM);
	sigprocmask(SIG_BLOCK, handled, NULL);
	attempt->signals = signalfd(-1, handled, SFD_CLOEXEC | SFD_NONBLOCK);
	if (attempt->signals < 0)
		fail_batch_job("watch", "signals");
}

static void run_script(struct attempt *attempt, const sigset_t *signal_mask)
{
	int streams[3];
	prepare_script(&attempt->plan, &attempt->directory, streams);
	attempt->error = streams[STDERR_FILENO];
	watch_signals(attempt);
	attempt->processes.script = start_script(&attempt->plan, streams, signal_mask);
	guard_script(&attempt->directory, attempt->processes.script);
	while (!attempt->has_exited)
		serve_job(attempt, -1, -1);
}

/* Returns the number that the step sends next, on a line of its own, or -1 if the step is gone. */
static int receive_number(struct attempt *attempt, int step)
{
	char line[32] = "";
	while (!serve_job(attempt, step, -1))
		continue;
	return read(step, line, sizeof line - 1) > 0 ? atoi(line) : -1;
}

/* Waits for the step of an srun to join, and then for its status (src/slurm/allocation.ts). */
static void hold_allocation(struct attempt *attempt)
{
	int listener = listen_in_job_directory(&attempt->directory, "join"), step = -1;
	while (step < 0)
		if (serve(attempt, listener, -1))
			step = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	adopt_step(&attempt->processes, receive_number(attempt, step));
	watch_signals(attempt);

	struct buffer line = {0};
	for (char **entry = attempt->plan.environment; *entry != NULL; entry += 1)
		append_hex(&line, *entry, strlen(*entry) + 1);
	buffer_append(&line, "\n", 1);
	send(step, buffer_front(&line), buffer_length(&line), MSG_NOSIGNAL);
	buffer_free(&line);
	int status = receive_number(attempt, step);
	attempt->status = status < 0 ? SIGKILL : (status & 255) << 8;
	if (!attempt->has_received_sigterm)
		attempt->processes.step_parent = 0;
}

static void wait_for_leftovers(struct attempt *attempt, int64_t deadline_ms)
{
	while (has_job_processes(&attempt->processes) && now_ms() < deadline_ms)
		serve_job(attempt, -1, TERMINATION_POLL_MS);
}

/* Terminates what the script has left running. After a cancellation, that may be writing a checkpoint. */
static void terminate_leftovers(struct attempt *attempt)
{
	if (!has_job_processes(&attempt->processes))
		return;
	/*
	 * The script's exit may be noticed before this process's own SIGTERM. A cancellation by SIGINT starts no
	 * termination sequence.
	 */
	bool expects_sigterm = !attempt->has_received_sigterm && !attempt->has_received_sigint &&
	                       query_termination(attempt, false);
	if (expects_sigterm || attempt->has_received_sigterm) {
		wait_for_leftovers(attempt, NEVER);
		return;
	}
	if (has_job_processes(&attempt->processes))
		dprintf(attempt->error, "dsh: " LEFTOVERS_MESSAGE "; " LEFTOVERS_ADVICE "\n");
	signal_job(&attempt->processes, SIGTERM, "all");
	signal_job(&attempt->processes, SIGCONT, "all");
	wait_for_leftovers(attempt, now_ms() + (int64_t)attempt->plan.grace_ms);
	kill_descendants(getpid(), (struct descendant_filter){0});
}

_Noreturn static void exit_with_status(int status)
{
	if (WIFSIGNALED(status)) {
		/* A core dump of this process would only mislead. */
		prctl(PR_SET_DUMPABLE, 0);
		signal(WTERMSIG(status), SIG_DFL);
		sigprocmask(SIG_UNBLOCK, SIGNAL_SET(WTERMSIG(status)), NULL);
		raise(WTERMSIG(status));
	}
	_exit(WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
}

void run_batch_job(const char *name)
{
	static struct attempt attempt = {.signals = -1, .error = STDERR_FILENO};
	attempt.parent = getppid();
	/* Another parent would not understand the signal that starts the termination sequence. */
	if (strncmp(read_process_status(attempt.parent).name, "dsh", strlen("dsh")) != 0) {
		print_diagnostic("this internal command must be started by dsh");
		_exit(1);
	}
	sigset_t signal_mask;
	sigprocmask(SIG_BLOCK, SIGNAL_SET(SIGPIPE, SIGUSR1), &signal_mask);
	lock_installation();
	prctl(PR_SET_CHILD_SUBREAPER, 1);
	setenv("DSH_SLURM_JOB", name, 1);

	mode_t mode_mask = umask(077);
	create_job_directory(&attempt.directory, name);
	attempt.channel = (struct job_channel){
		.listener = listen_in_job_directory(&attempt.directory, "socket"),
		.on_signal = on_job_signal,
		.context = &attempt,
	};
	static struct buffer node, response;
	describe_node(&node, &attempt.directory);
	if (!ask(&attempt, "start", &node, NEVER, &response))
		_exit(1);
	attempt.plan = decode_plan(&response);

	if (attempt.plan.arguments[0] != NULL) {
		umask(mode_mask);
		run_script(&attempt, &signal_mask);
	} else {
		hold_allocation(&attempt);
	}
	terminate_leftovers(&attempt);
	serve_job(&attempt, -1, 0);
	remove_job_directory(&attempt.directory);
	exit_with_status(attempt.status);
}
