#include "start-agent.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "diagnostic.h"
#include "descriptors.h"
#include "installation.h"

/* How much of a resource an agent may need. Most users have more, and many have no limit. */
struct need {
	int resource;
	char letter;
	rlim_t least;
};

static const struct need needs[] = {
	{RLIMIT_CPU, 't', RLIM_INFINITY},  {RLIMIT_AS, 'v', RLIM_INFINITY},
	{RLIMIT_DATA, 'd', RLIM_INFINITY}, {RLIMIT_FSIZE, 'f', RLIM_INFINITY},
	{RLIMIT_STACK, 's', 1024 * 1024},  {RLIMIT_NPROC, 'u', 1024},
	{RLIMIT_NOFILE, 'n', 4096},
};

enum { NEEDS_COUNT = sizeof needs / sizeof needs[0] };

/* Raises the hard limit if it is too low. Only root can do that. */
static bool meet(const struct need *need)
{
	struct rlimit limit;
	if (getrlimit(need->resource, &limit) < 0 || limit.rlim_max >= need->least)
		return true;
	limit.rlim_max = need->least;
	return setrlimit(need->resource, &limit) == 0;
}

/* musl has sched_setscheduler(2) and sched_getscheduler(2), but they always fail. */
static bool set_policy(long policy)
{
	return syscall(SYS_sched_setscheduler, 0, policy, &(struct sched_param){0}) == 0;
}

/* Lifts the limits that this process has inherited, as far as the user may. */
static void shed_limits(void)
{
	cpu_set_t all;
	for (int i = 0; i < NEEDS_COUNT; i += 1)
		meet(&needs[i]);
	for (int resource = 0; resource < RLIM_NLIMITS; resource += 1) {
		struct rlimit limit;
		/* Nobody needs a core file of the agent. */
		if (resource == RLIMIT_CORE || getrlimit(resource, &limit) < 0)
			continue;
		limit.rlim_cur = limit.rlim_max;
		setrlimit(resource, &limit);
	}
	set_policy(SCHED_OTHER);
	setpriority(PRIO_PROCESS, 0, 0);
	/* The kernel ignores CPUs that do not exist or that this user may not use. */
	memset(&all, 0xff, sizeof all);
	sched_setaffinity(0, sizeof all, &all);
	int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	if (score < 0)
		return;
	dprintf(score, "0");
	close(score);
}

/* The nice value that this user cannot lower, or 0. 20 stands for SCHED_IDLE. */
static int lasting_nice(void)
{
	int before = getpriority(PRIO_PROCESS, 0);
	long policy = syscall(SYS_sched_getscheduler, 0);
	int lasting = before > 0 && setpriority(PRIO_PROCESS, 0, 0) < 0 ? before : 0;
	if (policy == SCHED_IDLE && !set_policy(SCHED_OTHER))
		lasting = 20;
	/* A command that runs here must get the original values. */
	setpriority(PRIO_PROCESS, 0, before);
	if (policy == SCHED_IDLE)
		set_policy(policy);
	return lasting;
}

static int lasting_limit(const struct need *need, char *text, size_t size)
{
	struct rlimit before;
	if (getrlimit(need->resource, &before) < 0)
		return 0;
	if (!meet(need))
		return snprintf(text, size, "%c%llu", need->letter, (unsigned long long)before.rlim_max);
	setrlimit(need->resource, &before);
	return 0;
}

void name_lasting_limits(char text[LIMITS_BYTES])
{
	int length = 0;
	int nice_value = lasting_nice();
	text[0] = '\0';
	for (int i = 0; i < NEEDS_COUNT && length < LIMITS_BYTES; i += 1)
		length += lasting_limit(&needs[i], text + length, (size_t)(LIMITS_BYTES - length));
	if (nice_value > 0 && length < LIMITS_BYTES)
		snprintf(text + length, (size_t)(LIMITS_BYTES - length), "e%d", nice_value);
}

static void reset_signals(void)
{
	sigset_t none;
	for (int number = 1; number <= SIGRTMAX; number += 1)
		signal(number, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

/*
 * The agent serves later calls as well, so it takes nothing else from the environment of this one. Runners of
 * continuous integration end all processes that have the variables of a job that is over.
 */
static void keep_lasting_variables(void)
{
	static const char *const lasting[] = {
		"HOME=", "USER=", "LOGNAME=", "SHELL=", "LANG=", "LC_", "TZ=", "DSH_"};
	char **kept = environ;
	for (char **entry = environ; *entry != NULL; entry += 1)
		for (size_t i = 0; i < sizeof lasting / sizeof lasting[0]; i += 1)
			if (strncmp(*entry, lasting[i], strlen(lasting[i])) == 0) {
				*kept++ = *entry;
				break;
			}
	*kept = NULL;
}

/* The agent gets a session of its own, so that neither ^C nor the end of the terminal reaches it. */
_Noreturn static void run_agent(const char *socket_path, int log)
{
	int kept[] = {STDERR_FILENO};
	dup2(log, STDERR_FILENO);
	/* Close descriptors first, so that enough are free for what follows. */
	close_descriptors_except(kept, sizeof kept / sizeof kept[0]);
	/* Opened anew, because the caller's lock lasts until nobody has the same open file. */
	int own_log = open("/proc/self/fd/2", O_WRONLY | O_APPEND);
	dup2(own_log, STDERR_FILENO);
	close(own_log);
	setsid();
	shed_limits();
	reset_signals();
	umask(077);
	keep_lasting_variables();
	/* The current directory may be unmounted or removed while the agent runs. */
	if (fill_standard_descriptors() && chdir("/") == 0)
		become_script("agent.cjs", (char *[]){"--agent", (char *)socket_path, NULL});
	else
		complain("%s", strerror(errno));
	_exit(1);
}

/*
 * Forks twice, so that the agent is not our child. This process may become the command, which must
 * not find a child that it never started.
 */
static bool fork_agent(const char *socket_path, int log, long *process)
{
	int report[2];
	if (pipe2(report, O_CLOEXEC) < 0)
		return false;
	pid_t between = fork();
	if (between == 0) {
		pid_t agent = fork();
		if (agent == 0)
			run_agent(socket_path, log);
		long number = agent < 0 ? -errno : agent;
		_exit(write(report[1], &number, sizeof number) > 0 ? 0 : 1);
	}
	*process = -errno;
	close(report[1]);
	if (between > 0 && read(report[0], process, sizeof *process) <= 0)
		*process = -ECHILD;
	close(report[0]);
	if (between > 0)
		waitpid(between, NULL, 0);
	errno = (int)-*process;
	return *process > 0;
}

bool start_agent(const char *socket_path, int log, long *process, struct outcome *outcome)
{
	bool is_started = ftruncate(log, 0) == 0 && fork_agent(socket_path, log, process);
	if (!is_started)
		outcome_not_started(outcome, "cannot start the agent: %s", strerror(errno));
	return is_started;
}

/*
 * Finds the line that gives the reason: a message of dsh, or what Node.js prints before a dump or a
 * stack trace. Otherwise returns the last line.
 */
static const char *find_reason(char *text)
{
	static const char *const signs[] = {"dsh: ",  "Error: ", "Error [",
	                                    "Fatal ", "FATAL ",  "Assertion failed"};
	const char *last = "it ended at once";
	char *rest = NULL;
	for (char *line = strtok_r(text, "\n", &rest); line != NULL; line = strtok_r(NULL, "\n", &rest)) {
		line += strspn(line, "# ");
		for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i += 1)
			if (strstr(line, signs[i]) != NULL)
				return i == 0 ? line + strlen(signs[i]) : line;
		/* Node.js ends each dump with its version. */
		if (line[0] != '\0' && strncmp(line, "Node.js v", strlen("Node.js v")) != 0)
			last = line;
	}
	return last;
}

void explain_failed_agent(int log, struct outcome *outcome)
{
	char text[MESSAGE_BYTES_MAX] = "";
	ssize_t length = pread(log, text, sizeof text - 1, 0);
	text[length > 0 ? length : 0] = '\0';
	outcome_not_started(outcome, "the agent did not start: %s", find_reason(text));
}
