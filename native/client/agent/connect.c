/*
 * The retry loop that connects to an agent. If no agent is running, the client that gets the lock on the
 * agent's stderr file starts one.
 */
#include "connect.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "clock.h"
#include "credentials.h"
#include "descriptors.h"
#include "diagnostic.h"
#include "installation.h"
#include "signal-set.h"
#include "start-agent.h"

/* The suffix that turns the path of the agent's socket into that of its stderr file. */
#define LOG_SUFFIX ".stderr"

enum {
	/* The time after which the user is told what dsh is waiting for. */
	NOTICE_DELAY_MS = 10000,
	PAUSE_MS_MAX = 500,
	/*
	 * The initial pause between attempts. An agent takes about 100 ms to start. On average, polling
	 * delays the connection by half an interval.
	 */
	POLL_INTERVAL_MS = 4,
};

/*
 * Opens the agent's stderr file and tries to lock it. If another process holds the lock, that is no error: returns
 * true and leaves `connector->locked_log` at -1. Returns false and sets errno on any other failure. The lock
 * cannot go stale, because the kernel releases it when its holder dies.
 */
static bool try_take_startup_lock(struct agent_connector *connector)
{
	char path[SOCKET_PATH_BYTES + sizeof LOG_SUFFIX];
	snprintf(path, sizeof path, "%s" LOG_SUFFIX, connector->socket_path);
	/* Use O_NOFOLLOW, because the file is truncated later and a symbolic link could point anywhere. */
	connector->locked_log = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (connector->locked_log < 0)
		return false;
	if (flock(connector->locked_log, LOCK_EX | LOCK_NB) == 0)
		return true;
	close_descriptor(&connector->locked_log);
	return errno == EWOULDBLOCK;
}

bool agent_connector_init(struct agent_connector *connector, bool is_quiet, struct outcome *outcome)
{
	*connector = (struct agent_connector){.locked_log = -1, .start_ms = now_ms()};
	connector->notice_ms = is_quiet ? NEVER : connector->start_ms + NOTICE_DELAY_MS;
	connector->installed_ms = read_installation_time_ms();
	return find_agent_socket(connector->socket_path, outcome);
}

/* Switches to the separate agent whose socket path has the formatted suffix, unless that is empty. */
static bool switch_agent(struct agent_connector *connector, void (*format_suffix)(char *suffix),
                         struct outcome *outcome)
{
	char suffix[SOCKET_SUFFIX_BYTES];
	format_suffix(suffix);
	if (suffix[0] == '\0')
		return true;
	agent_release_startup_lock(connector);
	return append_socket_suffix(connector->socket_path, suffix, outcome);
}

/*
 * Returns whether a process has exited. In a container, an agent that has exited may remain a zombie forever,
 * so this function checks /proc/PID/exe, which a zombie lacks.
 */
static bool has_exited(long pid)
{
	char path[64], program;
	snprintf(path, sizeof path, "/proc/%ld/exe", pid);
	return pid > 0 && readlink(path, &program, 1) < 0 && errno == ENOENT;
}

/*
 * Takes the next of three steps toward a running agent: tries to get the startup lock, starts the agent, or
 * checks that the agent is still alive. Returns false and sets `outcome` on failure.
 */
static bool advance_agent_startup(struct agent_connector *connector, struct outcome *outcome)
{
	if (connector->locked_log < 0) {
		/* The previous lock holder may have started the agent, so return and try to connect first. */
		if (try_take_startup_lock(connector))
			return true;
		outcome_not_started(outcome, "cannot start the agent: %s" LOG_SUFFIX ": %s",
		                    connector->socket_path, strerror(errno));
		return false;
	}
	if (connector->started_pid == 0)
		return start_agent(connector->socket_path, connector->locked_log, &connector->started_pid,
		                   outcome);
	if (!has_exited(connector->started_pid))
		return true;
	outcome_agent_start_failed(connector->locked_log, outcome);
	return false;
}

void agent_report_delay(struct agent_connector *connector)
{
	if (now_ms() < connector->notice_ms)
		return;
	connector->notice_ms = NEVER;
	print_diagnostic("waiting for the agent at %s to respond", connector->socket_path);
}

/*
 * Sleeps between attempts. The pause grows with the time already waited, so that hundreds of polling clients do
 * not starve the starting agent of CPU time.
 */
void agent_back_off(const struct agent_connector *connector)
{
	int pause_ms =
		min_timeout_ms(POLL_INTERVAL_MS + (int)((now_ms() - connector->start_ms) / 32), PAUSE_MS_MAX);
	/* There is no command yet, so signals act on dsh itself. A failed write may have left SIGPIPE pending. */
	ppoll(NULL, 0, &(struct timespec){.tv_nsec = pause_ms * 1000000L}, SIGNAL_SET(SIGPIPE));
}

int agent_connect(struct agent_connector *connector, struct outcome *outcome)
{
	int descriptor;
	for (;;) {
		agent_report_delay(connector);
		bool had_lock = connector->locked_log >= 0;
		switch (connect_to_agent(connector->socket_path, connector->installed_ms, &descriptor)) {
		case AGENT_CONNECTED:
			return descriptor;
		case AGENT_UNREACHABLE:
			outcome_not_started(outcome, "cannot connect to the agent at %s: %s",
			                    connector->socket_path, strerror(errno));
			return -1;
		case AGENT_UNVERIFIABLE:
			outcome_not_started(
				outcome,
				"cannot tell whether the agent sees your files: /proc/self: %s; mount /proc",
				strerror(errno));
			return -1;
		case AGENT_IN_OTHER_NAMESPACE:
			if (!switch_agent(connector, format_namespace_suffix, outcome))
				return -1;
			continue;
		case AGENT_HAS_OTHER_CREDENTIALS:
			if (!switch_agent(connector, format_credentials_suffix, outcome))
				return -1;
			continue;
		case AGENT_ABSENT:
			/* An agent would inherit limits that this process cannot lift, so others must not share it. */
			if (!connector->has_checked_limits) {
				connector->has_checked_limits = true;
				if (!switch_agent(connector, format_limits_suffix, outcome))
					return -1;
				continue;
			}
			if (!advance_agent_startup(connector, outcome))
				return -1;
			break;
		case AGENT_BUSY:
			break;
		}
		/* Skip the pause if this process has just taken the startup lock. */
		if (had_lock || connector->locked_log < 0)
			agent_back_off(connector);
	}
}

void agent_release_startup_lock(struct agent_connector *connector)
{
	close_descriptor(&connector->locked_log);
}
