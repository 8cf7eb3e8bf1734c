#include "launch.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "directory-check.h"
#include "priority.h"
#include "host-variables.h"
#include "supervisor-socket.h"
#include "memory.h"
#include "program.h"
#include "join-namespace.h"

/* Starts a process group, so that signals reach the command and its children, but not the supervisor. */
static void lead_process_group(const struct endpoints *ends)
{
	setpgid(0, 0);
	if (ends->slave >= 0)
		tcsetpgrp(ends->slave, getpid());
}

/* Sets up 0, 1 and 2. A descriptor without an end stays /dev/null, as inherited from the supervisor. */
static bool set_descriptors(const struct command *command, const struct endpoints *ends)
{
	for (int descriptor = 0; descriptor < STREAM_COUNT; descriptor += 1) {
		int end = ends->command[descriptor];
		if (end >= 0 && dup2(end, descriptor) < 0)
			return false;
		if (command->closed & (1 << descriptor))
			close(descriptor);
	}
	return true;
}

/* Ignores the signals that the caller of dsh ignores. The supervisor ignores none. */
static void set_signals(const struct command *command)
{
	sigset_t none;
	sigemptyset(&none);
	for (int number = 1; number <= SIGNALS_MAX; number += 1)
		if ((command->ignored_signals >> (number - 1) & 1) != 0)
			signal(number, SIG_IGN);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

static rlim_t lower(uint64_t wanted, rlim_t bound)
{
	rlim_t value = wanted == UINT64_MAX ? RLIM_INFINITY : (rlim_t)wanted;
	return value < bound ? value : bound;
}

/*
 * A limit above this node's own hard limit is lowered to that. Limits that the client did not send stay
 * unchanged.
 */
static void apply_limits(const struct command *command)
{
	for (int resource = 0; resource < RLIM_NLIMITS; resource += 1) {
		const struct limit *limit = &command->limits[resource];
		struct rlimit own;
		if (!limit->is_given || getrlimit(resource, &own) < 0)
			continue;
		/* RLIM_INFINITY is the greatest value of its type, so it needs no special case. */
		rlim_t hard = lower(limit->hard, own.rlim_max);
		own = (struct rlimit){.rlim_cur = lower(limit->soft, hard), .rlim_max = hard};
		setrlimit(resource, &own);
	}
}

char **make_environment(const struct command *command)
{
	size_t count = command->variable_count, own = 0;
	while (environ[own] != NULL)
		own += 1;
	char **variables = allocate(count + own + 2, sizeof(char *));
	memcpy(variables, command->variables, count * sizeof(char *));
	for (char **each = environ; *each != NULL; each += 1) {
		bool is_wanted = is_host_variable(*each);
		for (size_t i = 0; is_wanted && i < command->variable_count; i += 1)
			is_wanted = !has_same_name(command->variables[i], *each);
		if (is_wanted)
			variables[count++] = *each;
	}
	if (command->view != 0)
		add_drivers(variables, count);
	return variables;
}

void free_environment(char **variables, const struct command *command)
{
	/* Those that were changed (add_drivers) are copies. */
	for (size_t i = 0; i < command->variable_count; i += 1)
		if (variables[i] != command->variables[i])
			free(variables[i]);
	free(variables);
}

/* On NFS, another directory may have taken the name. */
static bool enter_directory(const struct command *command, struct failure *failure)
{
	struct stat status;
	bool is_entered = chdir(command->directory) == 0 && stat(".", &status) == 0;
	if (is_entered && (command->directory_inode == 0 || status.st_ino == command->directory_inode))
		return true;
	const char *reason = is_entered ? "it is another directory there" : strerror(errno);
	failure_set(failure, FAILURE_NO_DIRECTORY, "cannot enter %s on %s: %s; share that directory",
	            command->directory, host_name(), reason);
	return false;
}

static void run(const struct command *command, const struct endpoints *ends, int lease,
                struct failure *failure)
{
	lead_process_group(ends);
	if (!set_descriptors(command, ends)) {
		failure_set(failure, FAILURE_SPAWN_FAILED, "%s: %s", command->arguments[0], strerror(errno));
		return;
	}
	limit_memory(command->memory_limit);
	if (!enter_directory(command, failure))
		return;
	umask(command->umask);
	/* It stays unchanged if this user may not have it here. */
	if (command->has_nice)
		setpriority(PRIO_PROCESS, 0, command->nice);
	lower_process(command->guest_nice);
	apply_limits(command);
	set_signals(command);
	/* A directory may have taken long to answer. */
	if (!lease_holds(lease))
		kill(getpid(), SIGKILL);
	if (command->is_search)
		_exit(describe_directory(command->arguments));
	become_program(command->arguments, failure);
}

static void die_with_parent(pid_t parent)
{
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		_exit(0);
}

_Noreturn void launch(const struct command *command, const struct endpoints *ends, int lease, int report,
                      pid_t supervisor)
{
	struct failure failure = {0};
	/* This comes first, so that this process dies even if the supervisor is killed early. */
	die_with_parent(supervisor);
	run(command, ends, lease, &failure);
	if (write(report, &failure, sizeof failure) < 0)
		_exit(1);
	_exit(0);
}
