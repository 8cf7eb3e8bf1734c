/* The list of host-specific environment variables. test/fixtures/host-variables.ts parses this file. */
#include "host-variables.h"

#include <string.h>
#include <unistd.h>

enum { HOST_NAME_BYTES = 256 };

static char *const names[] = {
	/* The desktop. */
	"DISPLAY",
	"XAUTHORITY",
	"ICEAUTHORITY",
	"WAYLAND_DISPLAY",
	"WAYLAND_SOCKET",
	"SESSION_MANAGER",
	"DESKTOP_STARTUP_ID",
	"WINDOWID",
	"DBUS_SESSION_BUS_ADDRESS",
	"DBUS_SESSION_BUS_PID",
	"DBUS_STARTER_ADDRESS",
	"DBUS_STARTER_BUS_TYPE",
	/* The login session and its credentials. */
	"SSH_AUTH_SOCK",
	"SSH_AGENT_PID",
	"SSH_CLIENT",
	"SSH_CONNECTION",
	"SSH_TTY",
	"GPG_AGENT_INFO",
	"GPG_TTY",
	"KRB5CCNAME",
	"XDG_RUNTIME_DIR",
	"XDG_SEAT",
	"XDG_SEAT_PATH",
	"XDG_VTNR",
	"XDG_SESSION_CLASS",
	"XDG_SESSION_ID",
	"XDG_SESSION_TYPE",
	/* The terminal multiplexer, whose socket is on this host. */
	"TMUX",
	"TMUX_PANE",
	"STY",
	/* The service manager. */
	"INVOCATION_ID",
	"JOURNAL_STREAM",
	"LISTEN_FDNAMES",
	"LISTEN_FDS",
	"LISTEN_PID",
	"MAINPID",
	"MANAGERPID",
	"NOTIFY_SOCKET",
	"SYSTEMD_EXEC_PID",
	"WATCHDOG_PID",
	"WATCHDOG_USEC",
	/* The shell's host name variables, and dsh's own sockets. */
	"HOST",
	"HOSTNAME",
	"DSH_AGENT",
	"DSH_SOCKET",
	NULL,
};

/* Prefixes that cover whole families of environment variables, to which new members keep being added. */
static const char *const prefixes[] = {"SSH_", "XDG_SESSION_", "GNOME_KEYRING_", NULL};

static size_t name_length(const char *variable)
{
	return strcspn(variable, "=");
}

bool has_same_variable_name(const char *variable, const char *other)
{
	size_t length = name_length(variable);
	return length == name_length(other) && memcmp(variable, other, length) == 0;
}

char *find_same_variable(char *const list[], const char *variable)
{
	while (*list != NULL && !has_same_variable_name(*list, variable))
		list += 1;
	return *list;
}

bool has_any_prefix(const char *text, const char *const list[])
{
	while (*list != NULL && strncmp(text, *list, strlen(*list)) != 0)
		list += 1;
	return *list != NULL;
}

bool is_host_variable(const char *variable)
{
	return find_same_variable(names, variable) != NULL || has_any_prefix(variable, prefixes);
}

const char *host_name(void)
{
	static char name[HOST_NAME_BYTES];
	gethostname(name, sizeof name - 1);
	return name;
}
