/*
 * A detached job involves three kinds of process. The foreground process prints the job ID and exits. The
 * supervisor logs the output and records the exit status. A background client runs the command. If the job is
 * retried, the supervisor forks a new background client; each such run is an "attempt".
 */
#include "detach.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "descriptors.h"
#include "diagnostic.h"
#include "installation.h"
#include "job-directory.h"
#include "mount-kind.h"
#include "options/option-values.h"
#include "program.h"

enum {
	CHUNK_BYTES = 65536,
	/*
	 * The delay between attempts doubles each time. All delays add up to 21 minutes, which outlasts a
	 * node's reboot.
	 */
	RETRY_DELAY_SECONDS_MIN = 5,
	RETRY_DELAY_SECONDS_MAX = 640,
};

/* Memory that the foreground process, the supervisor and the background client share. */
struct shared_state {
	/* The name of the submitting node. Empty until the agent has accepted the job. */
	char local_node[MESSAGE_BYTES_MAX + 1];
	struct outcome outcome;
};
static struct shared_state *shared;

static struct job_directory job;
/*
 * The write end of a pipe. The foreground process waits until every copy of this descriptor is closed, which
 * happens when the job is accepted or rejected.
 */
static int acceptance_pipe = -1;

void detach_notify_accepted(const uint8_t *node, size_t length)
{
	if (acceptance_pipe < 0)
		return;
	/*
	 * Polling the pipe reports an error if the foreground process is gone. In that case the user has
	 * interrupted dsh and does not expect a job to start.
	 */
	if (poll(&(struct pollfd){.fd = acceptance_pipe}, 1, 0) > 0)
		raise(SIGKILL);
	memcpy(shared->local_node, node, length);
	close_descriptor(&acceptance_pipe);
}

void detach_notify_started(const char *node)
{
	if (shared != NULL)
		job_directory_record_node(&job, node);
}

/* Copies one chunk of output to the job's log. Returns the result of read(2). */
static ssize_t copy_output_to_log(int output)
{
	static char chunk[CHUNK_BYTES];
	ssize_t length = read(output, chunk, sizeof chunk);
	if (length > 0)
		job_directory_append_output(&job, chunk, (size_t)length);
	return length;
}

/* Logs output until the attempt exits, and returns its waitpid(2) status. */
static int wait_for_attempt(pid_t attempt, int output, int signals)
{
	struct pollfd watched[] = {{output, POLLIN, 0}, {signals, POLLIN, 0}};
	struct signalfd_siginfo info;
	int status;
	do {
		poll(watched, 2, -1);
		copy_output_to_log(output);
	} while (read(signals, &info, sizeof info) < 0 || waitpid(attempt, &status, WNOHANG) != attempt);
	/* A pipe holds at most CHUNK_BYTES, so one more read drains it. */
	copy_output_to_log(output);
	return status;
}

/*
 * Returns the delay in seconds before the next attempt, or 0 for no further attempt.
 *
 * If the agent accepted the job, but then the agent exited or the node was unreachable before the command
 * started, the job is retried, because no user is present to rerun it. A job whose connection was lost is
 * retried as often as --retry allows. A job that the user has killed (marked by the file `dismissed`) is never
 * retried.
 */
static unsigned next_retry_delay_seconds(const struct options *options, uint64_t *lost_attempts,
                                         unsigned previous_delay_seconds)
{
	const struct outcome *outcome = &shared->outcome;
	if (shared->local_node[0] == '\0' || faccessat(job.descriptor, "dismissed", F_OK, 0) == 0)
		return 0;
	if (outcome->kind == OUTCOME_LOST)
		return ++*lost_attempts <= options->retries ? RETRY_DELAY_SECONDS_MIN : 0;
	/*
	 * FAILURE_NO_DIRECTORY can also mean that the node is unreachable: after the local node resumes from
	 * suspend, dsh may notice the dead file forwarding connection before it notices the dead channel.
	 */
	bool is_node_unavailable =
		outcome->kind == OUTCOME_NOT_STARTED &&
		(outcome->value == FAILURE_NO_NODE || outcome->value == FAILURE_NO_DIRECTORY);
	if (!is_node_unavailable || options->wait_ms > 0 || previous_delay_seconds >= RETRY_DELAY_SECONDS_MAX)
		return 0;
	return previous_delay_seconds == 0 ? RETRY_DELAY_SECONDS_MIN : 2 * previous_delay_seconds;
}

/* Sets up the process of a new background client, and waits for the retry delay. */
static void set_up_attempt(int output, unsigned delay_seconds)
{
	int retained[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, job.descriptor, acceptance_pipe};
	sigset_t none;
	setpgid(0, 0);
	/* Terminate if the supervisor dies, because the job would otherwise keep running unobserved. */
	prctl(PR_SET_PDEATHSIG, SIGTERM);
	dup2(output, STDOUT_FILENO);
	dup2(output, STDERR_FILENO);
	close_descriptors_except(retained, sizeof retained / sizeof retained[0]);
	/* Without this variable, Python buffers output that goes to a pipe, which would delay the log. */
	setenv("PYTHONUNBUFFERED", "1", false);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	if (delay_seconds == 0)
		return;
	print_diagnostic("retrying in %u s", delay_seconds);
	sleep(delay_seconds);
}

_Noreturn static void exit_not_started(void)
{
	dprintf(job.output, "dsh: cannot start the job: %s\n", strerror(errno));
	_exit(EXIT_NOT_STARTED);
}

/*
 * Detaches from the caller's session and descriptors, and blocks all signals so that the supervisor survives to
 * record the exit status. Returns a signalfd for SIGCHLD.
 */
static int set_up_supervisor(void)
{
	int retained[] = {job.parent, job.descriptor, job.output, job.fifo, acceptance_pipe};
	sigset_t signals;
	setsid();
	close_descriptors_except(retained, sizeof retained / sizeof retained[0]);
	open_missing_standard_descriptors();
	lock_installation();
	sigfillset(&signals);
	sigprocmask(SIG_SETMASK, &signals, NULL);
	sigemptyset(&signals);
	sigaddset(&signals, SIGCHLD);
	return signalfd(-1, &signals, SFD_NONBLOCK);
}

/* Runs the supervisor. Returns only in the child process of an attempt. */
static void supervise(const struct options *options)
{
	int signals = set_up_supervisor(), output[2], status;
	unsigned delay_seconds = 0;
	uint64_t lost_attempts = 0;
	if (signals < 0 || pipe(output) < 0)
		exit_not_started();
	set_nonblocking(output[0]);
	do {
		shared->outcome = (struct outcome){0};
		job_directory_record_node(&job, "");
		pid_t attempt = fork();
		if (attempt == 0) {
			set_up_attempt(output[1], delay_seconds);
			return;
		}
		if (attempt < 0)
			exit_not_started();
		job_directory_record_start(&job, attempt);
		close_descriptor(&acceptance_pipe);
		status = wait_for_attempt(attempt, output[0], signals);
		delay_seconds = WIFEXITED(status)
		                        ? next_retry_delay_seconds(options, &lost_attempts, delay_seconds)
		                        : 0;
	} while (delay_seconds > 0);
	job_directory_record_exit(&job, shared->outcome.kind, status);
	job_directory_prune(&job);
	/* The command's background processes may keep writing output, as they do under nohup(1). */
	close(output[1]);
	while (copy_output_to_log(output[0]) != 0)
		poll(&(struct pollfd){output[0], POLLIN, 0}, 1, -1);
	_exit(WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_NOT_STARTED);
}

/*
 * Handles a job that the agent rejected: prints the error, removes the job's directory, and exits as dsh would
 * have without --detach.
 */
_Noreturn static void exit_rejected(pid_t supervisor)
{
	static char text[CHUNK_BYTES];
	int status = 0;
	waitpid(supervisor, &status, 0);
	if (pread(job.output, text, sizeof text - 1, 0) > 0)
		fputs(text, stderr);
	job_directory_remove(&job);
	_exit(WEXITSTATUS(status) != 0 ? WEXITSTATUS(status) : EXIT_NOT_STARTED);
}

_Noreturn static void exit_with_job_id(const struct options *options)
{
	const char *node = shared->local_node;
	if (printf("%s:%s\n", node, job.id) < 0 || fflush(stdout) != 0) {
		print_diagnostic("job %s is running, but its ID could not be printed: %s", job.id,
		                 strerror(errno));
		_exit(1);
	}
	if (!options->is_quiet)
		print_diagnostic(
			"you may log out, but the job may pause if %s is suspended, and is lost if it is shut down",
			node);
	_exit(0);
}

/*
 * Exits if the program does not exist, so that the user learns of a typo now and not after hours in the queue.
 */
static void exit_if_program_missing(const struct options *options, struct outcome *outcome)
{
	struct failure failure;
	bool uses_local_programs = !options->uses_node_system && !options->skips_mount &&
	                           options->node_directories.count == 0 &&
	                           getenv_nonempty("DSH_NODE_DIRS") == NULL && getenv("PATH") != NULL;
	if (!uses_local_programs || program_exists(options->command[0]))
		return;
	describe_missing_program(options->command[0], &failure);
	outcome_exec_failed(outcome, &failure);
	outcome_exit(outcome);
}

const char *detach(const struct options *options, char *const argv[], struct outcome **outcome)
{
	int ends[2];
	char byte;
	if (mount_kind_of_path("/var/tmp") == MOUNT_FORWARDED)
		usage_error(
			"--detach: the filesystem is forwarded from another node; start the job on that node");
	exit_if_program_missing(options, *outcome);
	/* Ensure that no file opened later gets descriptor 0, 1 or 2. */
	open_missing_standard_descriptors();
	signal(SIGCHLD, SIG_DFL);
	if (!job_directory_create(&job, options->command, argv + 1, *outcome))
		outcome_exit(*outcome);
	shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pid_t supervisor = shared == MAP_FAILED || pipe2(ends, O_CLOEXEC) < 0 ? -1 : fork();
	if (supervisor < 0) {
		outcome_not_started(*outcome, "cannot start the job: %s", strerror(errno));
		job_directory_remove(&job);
		outcome_exit(*outcome);
	}
	if (supervisor == 0) {
		acceptance_pipe = ends[1];
		supervise(options);
		*outcome = &shared->outcome;
		return job.id;
	}
	close(ends[1]);
	close(job.fifo);
	if (read(ends[0], &byte, 1) < 0 || shared->local_node[0] == '\0')
		exit_rejected(supervisor);
	exit_with_job_id(options);
}

const struct options *build_remote_detach_options(const struct options *original, char *argv[])
{
	/*
	 * On the remote node, the shell's parent is the runner. dsh is next to it, unless that runner was installed
	 * on first use. `dshctl up` may since have added the other programs.
	 */
	static const char script[] =
		"runner=$(readlink /proc/$PPID/exe); "
		"for dsh in \"${runner%/*}/dsh\" \"${runner%/lib/*}/bin/dsh\" /usr/local/lib/dsh/../../bin/dsh; do "
		"[ ! -x \"$dsh\" ] || exec \"$dsh\" \"$@\"; done; "
		"echo 'dsh: --detach=NODE needs a node of the cluster; run dshctl up NODE' >&2; exit 125";
	static struct options options;
	options = (struct options){
		.command = build_shell_command(script, argv + 1),
		.hands_over_detached_job = true,
		.is_quiet = original->is_quiet,
		.has_null_stdin = true,
		.terminal = TERMINAL_NEVER,
		.cpus = 1,
		.lease_ms = original->lease_ms,
		.coherence = original->coherence,
		.coherence_timeout_ms = original->coherence_timeout_ms,
		.node_directories = original->node_directories,
		.skips_mount = original->skips_mount,
		.remote_shell = original->remote_shell,
	};
	parse_nodes("--detach", original->detach_node, &options.allowed_nodes);
	/* Turn `--detach=NODE` into `--detach` by truncating the argument at its `=`. */
	original->detach_node[-1] = '\0';
	return &options;
}
