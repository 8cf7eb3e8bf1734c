/*
 * Starts a runner as a child of the client, and takes the agent's place on its channel. So the command needs no
 * agent, and inherits the caller's open files and sandbox like any other local command.
 */
#include "local-runner.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "diagnostic.h"
#include "environment.h"
#include "fields.generated.h"
#include "installation.h"
#include "signal-handlers.h"

bool needs_local_runner(const struct options *options, const struct stdio_setup *stdio)
{
	bool hides_terminal = options->terminal == TERMINAL_NEVER && stdio->local_terminal >= 0;
	return options->terminal == TERMINAL_ALWAYS || hides_terminal || options->timeout_ms > 0 ||
	       options->should_queue || options->is_detached;
}

_Noreturn static void exec_runner(int channel, const struct request *request)
{
	const struct descriptor_table *inherited = &request->stdio->inherited;
	char path[PATH_MAX], number[16];
	/* Signals from the terminal must reach the command only through the client. */
	setsid();
	snprintf(number, sizeof number, "%d", dup(channel));
	for (size_t i = 0; i < inherited->count; i += 1)
		if (inherited->entries[i].kind != INHERITED_PLACEHOLDER)
			close(inherited->entries[i].file.descriptor);
	/* The runner opens /dev/null in its place. */
	if (request->options->has_null_stdin)
		close(STDIN_FILENO);
	if (build_installed_path(1, "dshexec-serve", path))
		execl(path, path, "--local", number, NULL);
	print_diagnostic("cannot run dshexec-serve: %s; reinstall dsh", strerror(errno));
	_exit(EXIT_NOT_STARTED);
}

/*
 * Excludes all streams from the relay that the command can inherit, so that it sees its own write errors and nobody
 * reads ahead. For a null device, the runner passes on its own descriptor, which is the caller's.
 */
static void inherit_streams(struct stdio_setup *stdio)
{
	for (int each = 0; each <= STDERR_FILENO; each += 1)
		if (!isatty(each))
			stdio->null_devices |= (uint8_t)(1 << each & ~(stdio->terminals | stdio->closed));
	stdio->input_file.is_present = false;
	for (size_t i = 0; i < stdio->inherited.count; i += 1) {
		struct inherited_descriptor *each = &stdio->inherited.entries[i];
		if (each->kind != INHERITED_DUPLICATE)
			*each = (struct inherited_descriptor){.file = each->file,
			                                      .kind = INHERITED_PLACEHOLDER};
	}
}

void run_in_local_runner(const struct relay *placed, struct request *request, struct stdio_setup *stdio)
{
	static struct relay relay;
	static struct buffer start;
	int channel[2], type = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
	inherit_streams(stdio);
	pid_t runner = socketpair(AF_UNIX, type, 0, channel) < 0 ? -1 : fork();
	if (runner == 0)
		exec_runner(channel[1], request);
	if (runner < 0) {
		outcome_not_started(request->outcome, "cannot start a runner: %s", strerror(errno));
		return;
	}
	close(channel[1]);
	for (size_t i = 0; i < stdio->inherited.count; i += 1)
		if (stdio->inherited.entries[i].kind == INHERITED_PLACEHOLDER)
			close(stdio->inherited.entries[i].file.descriptor);
	release_standard_descriptors(isatty(STDIN_FILENO) ? stdio->null_devices & ~1 : stdio->null_devices);
	relay = *placed;
	relay.link = (struct link){.input = channel[0], .output = channel[0]};
	relay.has_hello = true;
	relay.start_deadline_ms = now_ms() + START_TIMEOUT_MS;
	relay.is_placed_locally = relay.is_finished = false;
	if (relay.node[0] == '\0')
		snprintf(relay.node, sizeof relay.node, "%s", host_name());
	put_command_fields(&start, request, "/proc/self/cwd");
	put_command_is_local(&start, true);
	put_command_min_nice(&start, 0);
	link_send(&relay.link, CLIENT_JOB, FRAME_START, buffer_front(&start), buffer_length(&start));
	watch_group_signals(&relay);
	relay_command(&relay, request->outcome);
}
