#include "connect.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "start-agent.h"

enum {
	/* On a machine with much to do, the agent may need long. */
	CONNECT_DEADLINE_MS = 30000,
	/* An agent takes some 100 ms to start. On average, half of this interval is lost on top. */
	POLL_MS = 4,
};

/*
 * Opens the log and tries to lock it. The kernel releases the lock of a killed process. Returns false if
 * the file cannot be created or locked; see errno.
 */
static bool try_lock(struct agent *agent)
{
	/* O_NOFOLLOW, because the file is truncated, and a link could lead to any file. */
	agent->log = open(agent->log_path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (agent->log < 0)
		return false;
	if (flock(agent->log, LOCK_EX | LOCK_NB) == 0)
		return true;
	int error = errno;
	close_descriptor(&agent->log);
	errno = error;
	return error == EWOULDBLOCK;
}

static void name_log(struct agent *agent)
{
	snprintf(agent->log_path, sizeof agent->log_path, "%s.log", agent->path);
}

bool agent_find(struct agent *agent, struct outcome *outcome)
{
	*agent = (struct agent){.log = -1, .deadline_ms = now_ms() + CONNECT_DEADLINE_MS};
	bool is_found = find_agent_socket(agent->path, outcome);
	name_log(agent);
	return is_found;
}

/* Switches to the separate agent for calls with this mark. */
static bool turn_to(struct agent *agent, const char *mark, struct outcome *outcome)
{
	agent_settle(agent);
	bool is_possible = mark_agent_socket(agent->path, mark, outcome);
	name_log(agent);
	return is_possible;
}

static bool turn_to_own_place(struct agent *agent, struct outcome *outcome)
{
	char mark[MARK_BYTES];
	name_own_place(mark);
	return turn_to(agent, mark, outcome);
}

/*
 * An agent that we start inherits those of our limits that cannot be lifted. They may kill it or
 * slow it down, which must not affect callers without such limits.
 */
static bool turn_to_limited(struct agent *agent, struct outcome *outcome)
{
	char mark[LIMITS_BYTES];
	agent->is_limited = true;
	name_lasting_limits(mark);
	return mark[0] == '\0' || turn_to(agent, mark, outcome);
}

/* In a container, nobody may reap the agent. But a zombie runs no program any more. */
static bool has_ended(long process)
{
	char path[64], program;
	snprintf(path, sizeof path, "/proc/%ld/exe", process);
	return process > 0 && readlink(path, &program, 1) < 0 && errno == ENOENT;
}

/*
 * The process that gets the lock starts the agent. Returns false if that is impossible; `outcome`
 * says why.
 */
static bool start_if_first(struct agent *agent, struct outcome *outcome)
{
	if (agent->log < 0) {
		/* The previous holder may have started the agent meanwhile, so look for it again first. */
		if (try_lock(agent))
			return true;
		outcome_not_started(outcome, "cannot start the agent: %s: %s", agent->log_path,
		                    strerror(errno));
		return false;
	}
	if (agent->process == 0)
		return start_agent(agent->path, agent->log, &agent->process, outcome);
	if (!has_ended(agent->process))
		return true;
	explain_failed_agent(agent->log, outcome);
	return false;
}

void agent_explain_silence(const struct agent *agent, struct outcome *outcome)
{
	outcome_not_started(outcome,
	                    "no agent answered at %s within %d s; "
	                    "remove %s and try again",
	                    agent->path, CONNECT_DEADLINE_MS / 1000, agent->log_path);
}

/* The longer it takes, the less often we look: hundreds of callers must leave the agent time to start. */
static void pause_briefly(const struct agent *agent)
{
	int64_t waited_ms = now_ms() + CONNECT_DEADLINE_MS - agent->deadline_ms;
	int64_t pause_ms = POLL_MS + waited_ms / 32;
	nanosleep(&(struct timespec){.tv_nsec = (long)pause_ms * 1000000}, NULL);
}

int agent_connect(struct agent *agent, struct outcome *outcome)
{
	int descriptor;
	for (;;) {
		if (now_ms() > agent->deadline_ms) {
			agent_explain_silence(agent, outcome);
			return -1;
		}
		bool could_lock = agent->log >= 0;
		switch (connect_to_agent(agent->path, &descriptor)) {
		case AGENT_CONNECTED:
			return descriptor;
		case AGENT_UNREACHABLE:
			outcome_not_started(outcome, "cannot connect to the agent at %s: %s", agent->path,
			                    strerror(errno));
			return -1;
		case AGENT_ELSEWHERE:
			if (!turn_to_own_place(agent, outcome))
				return -1;
			continue;
		case AGENT_ABSENT:
			if (!agent->is_limited) {
				if (!turn_to_limited(agent, outcome))
					return -1;
				continue;
			}
			if (!start_if_first(agent, outcome))
				return -1;
			break;
		case AGENT_BUSY:
			break;
		}
		if (could_lock || agent->log < 0)
			pause_briefly(agent);
	}
}

void agent_leave(const struct agent *agent, int socket)
{
	close(socket);
	pause_briefly(agent);
}

void agent_settle(struct agent *agent)
{
	close_descriptor(&agent->log);
}
