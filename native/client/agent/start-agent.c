/*
 * Daemonizes the agent, resetting the limits, signals and environment that it would inherit from the caller.
 */
#include "start-agent.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "descriptors.h"
#include "diagnostic.h"
#include "environment.h"
#include "installation.h"
#include "signal-set.h"

/*
 * A resource, and the lowest hard limit on that resource under which an agent runs safely. Most users have a
 * higher limit, or none.
 */
struct required_limit {
	uint8_t resource;
	/* The option letter of this resource in ulimit. */
	char letter;
	rlim_t minimum;
};

static const struct required_limit required_limits[] = {
	{RLIMIT_CPU, 't', RLIM_INFINITY},  {RLIMIT_AS, 'v', RLIM_INFINITY},
	{RLIMIT_DATA, 'd', RLIM_INFINITY}, {RLIMIT_FSIZE, 'f', RLIM_INFINITY},
	{RLIMIT_STACK, 's', 1024 * 1024},  {RLIMIT_NPROC, 'u', 1024},
	{RLIMIT_NOFILE, 'n', 4096},
};

enum { REQUIRED_LIMIT_COUNT = sizeof required_limits / sizeof required_limits[0] };

/*
 * Raises the hard limit if it is too low, which only the superuser can do. Returns whether the limit is now
 * high enough.
 */
static bool ensure_hard_limit(const struct required_limit *required_limit)
{
	struct rlimit limit;
	if (getrlimit(required_limit->resource, &limit) < 0 || limit.rlim_max >= required_limit->minimum)
		return true;
	limit.rlim_max = required_limit->minimum;
	return setrlimit(required_limit->resource, &limit) == 0;
}

/*
 * Sets the scheduling policy. Uses the raw system call, because musl's sched_setscheduler(2) and
 * sched_getscheduler(2) always fail.
 */
static bool set_scheduling_policy(long policy)
{
	return syscall(SYS_sched_setscheduler, 0, policy, &(struct sched_param){0}) == 0;
}

/* Lifts the limits that this process has inherited, as far as the user is permitted to. */
static void lift_limits(void)
{
	cpu_set_t all;
	for (int i = 0; i < REQUIRED_LIMIT_COUNT; i += 1)
		ensure_hard_limit(&required_limits[i]);
	for (uint8_t resource = 0; resource < RLIM_NLIMITS; resource += 1) {
		struct rlimit limit;
		/* A core dump of the agent is of no use. */
		if (resource == RLIMIT_CORE || getrlimit(resource, &limit) < 0)
			continue;
		limit.rlim_cur = limit.rlim_max;
		setrlimit(resource, &limit);
	}
	set_scheduling_policy(SCHED_OTHER);
	setpriority(PRIO_PROCESS, 0, 0);
	syscall(SYS_ioprio_set, 1 /* IOPRIO_WHO_PROCESS */, 0, 0);
	/* The kernel ignores CPUs that do not exist or that this user may not use. */
	memset(&all, 0xff, sizeof all);
	sched_setaffinity(0, sizeof all, &all);
	write_setting("/proc/self/oom_score_adj", "0");
}

/*
 * Returns the nice value that an agent would be stuck with: this process's value if it is positive and the user
 * may not lower it, otherwise 0. Returns 20 if this process cannot leave SCHED_IDLE.
 */
static int unavoidable_nice_value(void)
{
	int before = getpriority(PRIO_PROCESS, 0);
	long policy = syscall(SYS_sched_getscheduler, 0);
	int inherited = before > 0 && setpriority(PRIO_PROCESS, 0, 0) < 0 ? before : 0;
	if (policy == SCHED_IDLE && !set_scheduling_policy(SCHED_OTHER))
		inherited = 20;
	/* Restore the original values, which a command that runs locally must inherit. */
	setpriority(PRIO_PROCESS, 0, before);
	if (policy == SCHED_IDLE)
		set_scheduling_policy(policy);
	return inherited;
}

/*
 * Writes the ulimit letter and the value of a hard limit to `text`, if that limit is too low and cannot be
 * raised. Returns the length of the text, or 0 if nothing was written.
 */
static int format_unliftable_limit(const struct required_limit *required_limit, char *text, size_t size)
{
	struct rlimit before;
	if (getrlimit(required_limit->resource, &before) < 0)
		return 0;
	if (!ensure_hard_limit(required_limit))
		return snprintf(text, size, "%c%llu", required_limit->letter,
		                (unsigned long long)before.rlim_max);
	setrlimit(required_limit->resource, &before);
	return 0;
}

void format_limits_suffix(char text[SOCKET_SUFFIX_BYTES])
{
	int length = 0;
	int nice_value = unavoidable_nice_value();
	text[0] = '\0';
	for (int i = 0; i < REQUIRED_LIMIT_COUNT && length < SOCKET_SUFFIX_BYTES; i += 1)
		length += format_unliftable_limit(&required_limits[i], text + length,
		                                  (size_t)(SOCKET_SUFFIX_BYTES - length));
	if (nice_value > 0 && length < SOCKET_SUFFIX_BYTES)
		snprintf(text + length, (size_t)(SOCKET_SUFFIX_BYTES - length), "e%d", nice_value);
}

static void reset_signals(void)
{
	for (int number = 1; number <= SIGRTMAX; number += 1)
		signal(number, SIG_DFL);
	sigprocmask(SIG_SETMASK, SIGNAL_SET(0), NULL);
}

/*
 * Removes all but a few environment variables. When a CI job ends, CI systems kill every process that has that
 * job's environment variables. An agent that such a job started must survive, because it also serves other
 * clients.
 */
static void filter_environment(void)
{
	static const char *const prefixes[] = {"HOME=", "USER=", "LOGNAME=",       "SHELL=", "LANG=",
	                                       "LC_",   "TZ=",   "XDG_DATA_HOME=", "DSH_",   NULL};
	/* For packaging/system-node. */
	const char *search_path = getenv("PATH");
	if (search_path != NULL)
		setenv("DSH_CALLER_PATH", search_path, 1);
	char **next_retained = environ;
	for (char **entry = environ; *entry != NULL; entry += 1)
		if (has_any_prefix(*entry, prefixes))
			*next_retained++ = *entry;
	*next_retained = NULL;
}

void detach_from_caller(void)
{
	setsid();
	lift_limits();
	reset_signals();
	umask(077);
	filter_environment();
}

_Noreturn static void exec_agent(const char *socket_path, int log_descriptor)
{
	int retained[] = {STDERR_FILENO};
	dup2(log_descriptor, STDERR_FILENO);
	/* Close descriptors first, so that enough are free for what follows. */
	close_descriptors_except(retained, sizeof retained / sizeof retained[0]);
	/*
	 * Reopen the log. Otherwise the agent would share the client's open file description, which holds the
	 * startup lock, so the lock would never be released.
	 */
	int reopened = open("/proc/self/fd/2", O_WRONLY | O_APPEND);
	dup2(reopened, STDERR_FILENO);
	close(reopened);
	detach_from_caller();
	/* The current directory may be unmounted or removed while the agent runs. */
	if (open_missing_standard_descriptors() && chdir("/") == 0)
		exec_script("agent.cjs", (char *[]){"--agent", (char *)socket_path, NULL});
	print_diagnostic("%s", strerror(errno));
	_exit(1);
}

/*
 * Forks twice, so that the agent is not a child of the client. The client may later execute the command, which
 * must not inherit a child that it never started.
 */
static bool fork_agent(const char *socket_path, int log_descriptor, long *pid)
{
	int pid_pipe[2];
	if (pipe2(pid_pipe, O_CLOEXEC) < 0)
		return false;
	pid_t intermediate = fork();
	if (intermediate == 0) {
		pid_t agent = fork();
		if (agent == 0)
			exec_agent(socket_path, log_descriptor);
		long pid_or_error = agent < 0 ? -errno : agent;
		_exit(write(pid_pipe[1], &pid_or_error, sizeof pid_or_error) > 0 ? 0 : 1);
	}
	*pid = -errno;
	close(pid_pipe[1]);
	if (intermediate > 0 && read(pid_pipe[0], pid, sizeof *pid) <= 0)
		*pid = -ECHILD;
	close(pid_pipe[0]);
	if (intermediate > 0)
		waitpid(intermediate, NULL, 0);
	errno = (int)-*pid;
	return *pid > 0;
}

bool start_agent(const char *socket_path, int log_descriptor, long *pid, struct outcome *outcome)
{
	bool is_started = ftruncate(log_descriptor, 0) == 0 && fork_agent(socket_path, log_descriptor, pid);
	if (!is_started)
		outcome_not_started(outcome, "cannot start the agent: %s", strerror(errno));
	return is_started;
}

const char *find_error_line(char *text)
{
	static const char *const markers[] = {"dsh: ",  "Error: ", "Error [",
	                                      "Fatal ", "FATAL ",  "Assertion failed"};
	const char *last = "it exited immediately";
	char *rest = NULL;
	for (char *line = strtok_r(text, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest)) {
		line += strspn(line, "# ");
		for (size_t i = 0; i < sizeof markers / sizeof markers[0]; i += 1)
			if (strstr(line, markers[i]) != NULL)
				return i == 0 ? line + strlen(markers[i]) : line;
		/* Node.js ends each dump with its version. */
		if (line[0] != '\0' && strncmp(line, "Node.js v", strlen("Node.js v")) != 0)
			last = line;
	}
	return last;
}

void outcome_agent_start_failed(int log_descriptor, struct outcome *outcome)
{
	char text[MESSAGE_BYTES_MAX] = "";
	ssize_t length = pread(log_descriptor, text, sizeof text - 1, 0);
	text[length > 0 ? length : 0] = '\0';
	outcome_not_started(outcome, "the agent did not start: %s", find_error_line(text));
}
