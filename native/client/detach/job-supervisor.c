/* Supervises one attempt of a detached job, and restarts the job service if it dies meanwhile. */
#include "job-supervisor.h"

#include <poll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "installation.h"
#include "job-launch.h"
#include "job-log.h"
#include "service-connection.h"
#include "signal-set.h"

enum {
	/* The largest capacity that a pipe can be given, so that one read drains it. */
	CHUNK_BYTES = 1 << 20,
	/*
	 * The pause before reconnecting to the service. A service may exit in order to be replaced by a
	 * submitter, who must get to start the new one.
	 */
	RECONNECT_DELAY_MS = 1000,
};

/* The command's progress, which the client writes to shared memory. */
static struct progress *shared;
static struct job_response launch;
static struct job_log job_log;
static struct link service = {.input = -1};
static int64_t reconnect_at_ms;
/*
 * The pipes for the client's output, and for its channel's requests and responses. The service opens the
 * other ends of the last two through /proc.
 */
static int output[2], requests[2], responses[2];
static pid_t supervisor, client;
static int client_status;
static bool has_client_exited, is_shutting_down;

/* Sends the whole state, so that a restarted service needs no earlier report. */
static void send_report(void)
{
	if (service.input < 0)
		return;
	struct buffer report = {0};
	put_job_report_task(&report, job_log.task);
	put_job_report_supervisor_pid(&report, (uint64_t)supervisor);
	put_job_report_client_pid(&report, (uint64_t)client);
	put_job_report_node(&report, shared->node);
	put_job_report_pid(&report, shared->pid);
	put_job_report_is_disconnected(&report, shared->is_disconnected);
	put_job_report_is_log_incomplete(&report, job_log.is_incomplete);
	put_job_report_cpu_ms(&report, shared->outcome.cpu_ms);
	put_job_report_peak_memory_bytes(&report, shared->peak_memory_bytes);
	if (launch.has_channel) {
		put_job_report_channel(&report, (uint64_t)requests[0]);
		put_job_report_channel(&report, (uint64_t)responses[1]);
	}
	if (has_client_exited) {
		put_job_report_wait_status(&report, (uint64_t)client_status);
		put_job_report_outcome_kind(&report, shared->outcome.kind);
		put_job_report_message(&report, shared->outcome.message);
		if (shared->outcome.kind == OUTCOME_NOT_STARTED)
			put_job_report_failure_reason(&report, (uint64_t)shared->outcome.value);
	}
	send_to_job_service(&service, FRAME_JOB_REPORT, &report);
	buffer_free(&report);
}

static void reconnect(void)
{
	/* A service that started during a shutdown would start pending jobs, only to lose them. */
	bool may_start = !is_shutting_down && is_job_directory_in_place();
	if (!connect_to_job_service(&service) && may_start && start_job_service(&(struct outcome){0}))
		connect_to_job_service(&service);
	if (service.input < 0 && !may_start && (client == 0 || has_client_exited))
		_exit(1);
	reconnect_at_ms = now_ms() + RECONNECT_DELAY_MS;
	send_report();
}

/* Copies one chunk of the client's output to the log. Returns the result of read(2). */
static ssize_t copy_output(void)
{
	static char chunk[CHUNK_BYTES];
	bool was_incomplete = job_log.is_incomplete;
	ssize_t length = read(output[0], chunk, sizeof chunk);
	if (length > 0)
		job_log_append(&job_log, chunk, (size_t)length);
	if (job_log.is_incomplete && !was_incomplete && !has_client_exited)
		send_report();
	return length;
}

static void handle_signals(int signals)
{
	struct signalfd_siginfo info;
	while (read(signals, &info, sizeof info) > 0)
		is_shutting_down |= info.ssi_signo == SIGTERM;
	if (client == 0 || has_client_exited)
		return;
	if (waitpid(client, &client_status, WNOHANG) == client) {
		copy_output();
		has_client_exited = true;
		/* A job that a shutdown has killed is lost rather than failed, so that it can be retried. */
		if (is_shutting_down && (client_status != 0 || shared->has_received_sigterm))
			_exit(1);
	}
	send_report();
}

/* Reports to the service until it responds. */
static void wait_for_response(int signals, struct job_response *response)
{
	for (;;) {
		if (service.input < 0 && ms_until(reconnect_at_ms) == 0)
			reconnect();
		struct pollfd watched[] = {
			{output[0], POLLIN, 0},
			{signals, POLLIN, 0},
			{service.input, POLLIN, 0},
		};
		poll(watched, 3, service.input >= 0 ? -1 : ms_until(reconnect_at_ms));
		if (watched[0].revents != 0)
			copy_output();
		if (watched[1].revents != 0)
			handle_signals(signals);
		if (watched[2].revents == 0)
			continue;
		if (read_response(&service, response))
			return;
		disconnect_from_job_service(&service);
		reconnect_at_ms = now_ms() + RECONNECT_DELAY_MS;
	}
}

/* Blocks all signals, so that the supervisor survives to report the exit status. Returns their signalfd. */
static int set_up_supervisor(const char *task)
{
	sigset_t all;
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, NULL);
	sigdelset(&all, SIGPIPE);
	close_descriptors_except((int[]){STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}, 3);
	lock_installation();
	supervisor = getpid();
	job_log = (struct job_log){
		.directory = open_job_directory(PRIVATE_MUST_EXIST), .task = task, .file = -1};
	shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	int signals = signalfd(-1, &all, SFD_NONBLOCK);
	if (shared == MAP_FAILED || signals < 0 || pipe(output) < 0 || pipe(requests) < 0 ||
	    pipe(responses) < 0)
		_exit(1);
	shared->supervisor = supervisor;
	set_nonblocking(output[0]);
	return signals;
}

static void raise_sigterm(int number)
{
	(void)number;
	raise(SIGTERM);
}

static void set_up_client(void)
{
	setpgid(0, 0);
	/* Terminate if the supervisor dies, because the job would otherwise keep running unobserved. */
	prctl(PR_SET_PDEATHSIG, CANCEL_SIGNAL);
	if (getppid() != supervisor)
		_exit(1);
	if (launch.has_channel)
		dup2(responses[0], STDIN_FILENO);
	else if (launch.has_withheld_input && dup2(open_unreadable_input(), STDIN_FILENO) < 0)
		_exit(EXIT_NOT_STARTED);
	dup2(launch.has_channel ? requests[1] : output[1], STDOUT_FILENO);
	dup2(output[1], STDERR_FILENO);
	close_descriptors_except((int[]){STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}, 3);
	/* Until the client watches its signals, a cancellation must end it as SIGTERM would. */
	signal(CANCEL_SIGNAL, raise_sigterm);
	sigprocmask(SIG_SETMASK, SIGNAL_SET(0), NULL);
}

/* Starts over for `next_task`, if there is one. */
_Noreturn static void finish_supervision(char *next_task)
{
	disconnect_from_job_service(&service);
	close(output[1]);
	bool has_next_task = next_task != NULL && !is_shutting_down;
	char program[PATH_MAX];
	if (has_next_task && (copy_output() == 0 || fork() != 0)) {
		if (build_installed_path(1, "dsh", program))
			execv(program, (char *[]){JOB_SUPERVISOR_NAME, next_task, NULL});
		_exit(1);
	}
	/* The command's background processes may keep writing output, as they do under nohup(1). */
	while (copy_output() != 0)
		poll(&(struct pollfd){output[0], POLLIN, 0}, 1, -1);
	_exit(0);
}

const struct options *supervise_job(const char *task, struct progress **progress)
{
	static struct job_response confirmation;
	int signals = set_up_supervisor(task);
	wait_for_response(signals, &launch);
	if (launch.status != 0)
		_exit(0);
	job_log.segment = launch.log_segment;
	while ((client = fork()) < 0)
		sleep(1);
	if (client == 0) {
		set_up_client();
		*progress = shared;
		return job_launch_apply(&launch, &shared->outcome);
	}
	send_report();
	wait_for_response(signals, &confirmation);
	finish_supervision(confirmation.next_task);
}
