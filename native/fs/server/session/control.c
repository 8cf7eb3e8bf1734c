/* Handles the agent's control commands, which src/core/wire/file-server.ts specifies. */
#include "control.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clock.h"
#include "diagnostic.h"
#include "journal-report.h"
#include "memory.h"
#include "route.h"
#include "server/access/path-access.h"
#include "server/access/pid-names.h"
#include "server/access/policy-control.h"
#include "server/cache/event-queue.h"
#include "server/coherence/inotify-reader.h"
#include "server/coherence/writer-checks.h"
#include "server/commands/commands.h"
#include "server/operations/prefetch.h"
#include "server/protocol/control.generated.h"
#include "server/protocol/id-map.h"
#include "server/runtime/output.h"
#include "server/state/failed-writes.h"
#include "server/tree/descriptor-cache.h"
#include "server/tree/mount-points.h"

enum {
	LINE_BYTES_MAX = PATH_MAX + 64,
	/* How long a command's exit may wait for descriptors to be closed, which a blocked worker cannot do. */
	CLOSE_TIMEOUT_MS = 1000,
	/* How long responses may wait for those of pending barriers, because each wakeup of the agent is costly. */
	RESPONSE_BATCH_MS = 2,
};

/* A control command that waits for workers. */
struct barrier {
	struct barrier *next;
	uint32_t id;
	enum barrier_kind {
		/*
		 * Waits until the first `event_count` local changes have been turned into invalidations, and until
		 * `writer_check` has covered the changes that cause no events.
		 */
		BARRIER_CHANGES,
		/*
		 * Waits until `command` has closed its files, or until the deadline. A RELEASE may arrive after the
		 * command's exit, and a program cannot be executed while it is open for writing.
		 */
		BARRIER_END,
		/* Waits until the fence of `command` is complete. */
		BARRIER_FENCE,
		/* Waits until the writes of `command` up to the request `sequence` have arrived and been performed. */
		BARRIER_WRITES,
	} kind;
	bool is_sync_point;
	/* False if background processes may keep files open, so that BARRIER_END does not wait for that. */
	bool awaits_files;
	uint64_t event_count;
	uint64_t writer_check;
	uint64_t sequence;
	struct command *command;
	int64_t deadline_ms;
	/* The MESSAGE_CONTROL to send after a BARRIER_CHANGES (wire.h). */
	char text[];
};

static struct barrier *add_barrier(struct control *control, uint32_t id, enum barrier_kind kind,
                                   const char *text)
{
	struct barrier **link = &control->barriers;
	while (*link != NULL)
		link = &(*link)->next;
	struct barrier *barrier = *link = allocate(1, sizeof *barrier + strlen(text) + 1);
	barrier->id = id;
	barrier->kind = kind;
	barrier->deadline_ms = kind == BARRIER_END ? now_ms() + CLOSE_TIMEOUT_MS : NEVER;
	strcpy(barrier->text, text);
	if (kind == BARRIER_CHANGES) {
		barrier->event_count = distribute_events(control->server);
		barrier->writer_check = ++control->writer_check_count;
		start_writer_checks(control->server, barrier->writer_check);
	}
	control->server->has_barriers = true;
	return barrier;
}

/*
 * Handles `export`. System directories are mounted read-only, so a working directory inside one needs a writable
 * mount of its own. Any other directory needs no mount.
 */
static void export_directory(struct control *control, uint32_t id, const char *path)
{
	char text[LINE_BYTES_MAX];
	change_rule(control->server, RULE_WORKING, path, true);
	snprintf(text, sizeof text, "caller %s", path);
	/* The directory may just have been replaced, in which case the remote node must mount the new one. */
	if (is_system_path(path))
		add_barrier(control, id, BARRIER_CHANGES, text);
	else
		send_to_agent(id, "%s", "");
}

static void mount_on_node(struct control *control, uint32_t id, const char *arguments)
{
	char text[LINE_BYTES_MAX];
	const char *path = strchr(arguments, '/');
	if (path != NULL && strncmp(arguments, "watched ", 8) == 0) {
		add_watched_mount_point(control->server, path);
		snprintf(text, sizeof text, "node %s", path);
		add_barrier(control, id, BARRIER_CHANGES, text);
		return;
	}
	if (strcmp(arguments, "node-system") == 0)
		add_system_mount_points(control->server);
	else if (path != NULL && strncmp(arguments, "node", 4) == 0)
		add_mount_point(control->server, path, arguments[4] == ' ');
	add_barrier(control, id, BARRIER_CHANGES, arguments);
}

/* Handles `link TARGET PATH`. */
static void add_link(struct control *control, uint32_t id, const char *arguments)
{
	char target[PATH_MAX];
	const char *path = strstr(arguments, " /");
	if (path != NULL) {
		snprintf(target, sizeof target, "%.*s", (int)(path - arguments), arguments);
		add_synthetic_link(control->server, path + 1, target);
	}
	send_to_agent(id, "%s", path != NULL ? "" : strerror(EINVAL));
}

static void await_end(struct control *control, uint32_t id, const char *arguments)
{
	char *rest;
	struct barrier *barrier = add_barrier(control, id, BARRIER_END, "");
	barrier->command =
		acquire_command(control->server->commands, (uint32_t)strtoul(arguments, &rest, 10));
	barrier->command->has_exited = barrier->command->id != 0;
	release_descriptors(control->server, barrier->command->id, barrier->deadline_ms);
	barrier->awaits_files = barrier->command->id != 0 && strcmp(rest, " now") != 0;
	barrier->sequence = barrier->command->id != 0 ? control->request_count : 0;
}

static void await_fence(struct control *control, uint32_t id, const char *arguments)
{
	char *rest;
	struct command *command =
		acquire_command(control->server->commands, (uint32_t)strtoul(arguments, &rest, 10));
	if (command->is_running) {
		add_barrier(control, id, BARRIER_FENCE, "")->command = command;
		fence_command(control->server, command, strcmp(rest, " keep") == 0);
	} else {
		send_to_agent(id, "the command is not running");
		release_command(command);
	}
}

static void await_writes(struct control *control, uint32_t id, char *arguments)
{
	struct barrier *barrier = add_barrier(control, id, BARRIER_WRITES, "");
	barrier->command =
		acquire_command(control->server->commands, (uint32_t)strtoul(arguments, &arguments, 10));
	barrier->sequence = strtoull(arguments, NULL, 10);
	/* The write may be waiting in a batch, which the node's response ends (node/writes/write-batch.h). */
	if (control->server->is_for_recipes && control->request_count < barrier->sequence)
		send_control(control->server->output, CONTROL_ID_IGNORED, "");
}

static void add_output_file(struct server *server, char *arguments)
{
	struct command *command =
		acquire_command(server->commands, (uint32_t)strtoul(arguments, &arguments, 10));
	struct output_file *file = &command->output_files[command->output_files[0].inode_number != 0];
	file->device = strtoull(arguments, &arguments, 10);
	file->inode_number = strtoull(arguments, NULL, 10);
	release_command(command);
}

/* Handles `report-traffic COMMAND`. The node's MESSAGE_WAITS causes the event. */
static void request_waits(struct server *server, uint32_t id, const char *arguments)
{
	char text[LINE_BYTES_MAX];
	snprintf(text, sizeof text, "report-waits %s", arguments);
	send_control(server->output, id, text);
}

static void on_control_command(struct control *control, char *line)
{
	struct server *server = control->server;
	char *name;
	uint32_t id = (uint32_t)strtoul(line, &name, 10);
	name += *name == ' ';
	char *arguments = name + strcspn(name, " ");
	if (*arguments != '\0')
		*arguments++ = '\0';
	if (strcmp(name, CONTROL_SYNC) == 0) {
		add_barrier(control, id, BARRIER_CHANGES, "");
	} else if (strcmp(name, CONTROL_SYNC_POINT) == 0) {
		add_barrier(control, id, BARRIER_CHANGES, "")->is_sync_point = true;
	} else if (strcmp(name, CONTROL_BEGIN) == 0) {
		server->is_suspended = false;
		uint32_t command = (uint32_t)strtoul(arguments, &arguments, 10);
		begin_command(server->commands, command, atoi(arguments),
		              strstr(arguments, " journal") != NULL);
		send_to_agent(id, "%s", "");
	} else if (strcmp(name, CONTROL_OUTPUT) == 0) {
		add_output_file(server, arguments);
	} else if (strcmp(name, CONTROL_AWAIT_WRITES) == 0) {
		await_writes(control, id, arguments);
	} else if (strcmp(name, CONTROL_END) == 0) {
		await_end(control, id, arguments);
	} else if (strcmp(name, CONTROL_HOLD_DISK) == 0) {
		hold_disk(server, arguments);
	} else if (strcmp(name, CONTROL_RELEASE_DISKS) == 0) {
		release_descriptors(server, DISK_HOLDER_ID, now_ms() + CLOSE_TIMEOUT_MS);
		await_end(control, id, "0");
	} else if (strcmp(name, CONTROL_FENCE) == 0) {
		await_fence(control, id, arguments);
	} else if (strcmp(name, CONTROL_RELEASE) == 0) {
		server->is_suspended = true;
		await_end(control, id, "0");
	} else if (strcmp(name, CONTROL_EXPORT) == 0) {
		export_directory(control, id, arguments);
	} else if (strcmp(name, CONTROL_UNEXPORT) == 0) {
		change_rule(server, RULE_WORKING, arguments, false);
		send_to_agent(id, "%s", "");
	} else if (strcmp(name, CONTROL_ADD_RULE) == 0 || strcmp(name, CONTROL_REMOVE_RULE) == 0) {
		send_to_agent(id, "%s",
		              change_rule_by_name(server, arguments, strcmp(name, CONTROL_ADD_RULE) == 0)
		                      ? ""
		                      : "unknown rule");
	} else if (strcmp(name, CONTROL_MOUNT) == 0) {
		mount_on_node(control, id, arguments);
	} else if (strcmp(name, CONTROL_LINK) == 0) {
		add_link(control, id, arguments);
	} else if (strcmp(name, CONTROL_PREFETCH) == 0 && strchr(arguments, '/') != NULL) {
		queue_prefetch(server, strchr(arguments, '/'), strncmp(arguments, "system ", 7) == 0);
	} else if (strcmp(name, CONTROL_WATCH_MOUNTS) == 0) {
		server->mount_points->is_watching = true;
		send_to_agent(id, "%s", "");
	} else if (strcmp(name, CONTROL_REPORT_TRAFFIC) == 0) {
		request_waits(server, id, arguments);
	} else if (strcmp(name, CONTROL_CHECK_UNUSED) == 0) {
		send_control(server->output, id, "unused");
	} else {
		send_to_agent(id, "unknown control command");
	}
}

bool read_control_commands(struct control *control)
{
	struct buffer *input = &control->input;
	ssize_t length = read(STDIN_FILENO, buffer_reserve(input, LINE_BYTES_MAX), LINE_BYTES_MAX);
	if (length <= 0)
		return length < 0 && (errno == EAGAIN || errno == EINTR);
	buffer_commit(input, (size_t)length);
	char *end;
	while ((end = memchr(buffer_front(input), '\n', buffer_length(input))) != NULL) {
		char *line = (char *)buffer_front(input);
		*end = '\0';
		on_control_command(control, line);
		buffer_consume(input, (size_t)(end + 1 - line));
	}
	return buffer_length(input) < LINE_BYTES_MAX;
}

static bool is_ready(const struct control *control, const struct barrier *barrier)
{
	struct server *server = control->server;
	if (barrier->kind == BARRIER_WRITES)
		return control->request_count >= barrier->sequence &&
		       are_writes_complete(server, barrier->command, barrier->sequence);
	if (barrier->kind == BARRIER_END)
		return (!barrier->awaits_files ||
		        barrier->command->handle_count + server->pending_program_changes == 0) &&
		       are_writes_complete(server, barrier->command, barrier->sequence) &&
		       are_descriptors_released(server);
	if (barrier->kind == BARRIER_FENCE)
		return is_fence_complete(barrier->command);
	pthread_mutex_lock(&server->lock);
	bool result = are_events_handled(server, barrier->event_count);
	pthread_mutex_unlock(&server->lock);
	return result && are_writers_checked(server, barrier->writer_check);
}

static void end_command(struct server *server, uint32_t id)
{
	struct command *command = remove_command(server->commands, id);
	if (command == NULL)
		return;
	report_lost_writes(server->failed_writes, command);
	command->is_running = false;
	release_pid_names(server, command);
	release_command(command);
}

static void complete_barrier(struct control *control, const struct barrier *barrier)
{
	struct server *server = control->server;
	uint64_t invalidation_count = server->output->invalidation_count;
	/* A refused command may exit before the agent has read the event. */
	if (barrier->kind == BARRIER_END && barrier->command->is_refused &&
	    is_fence_complete(barrier->command))
		report_journal(server, barrier->command);
	if (barrier->kind == BARRIER_END)
		end_command(server, barrier->command->id);
	if (barrier->kind == BARRIER_FENCE)
		report_journal(server, barrier->command);
	release_command(barrier->command);
	/* Usually nothing has changed before a `sync`, and no round trip is needed. */
	if (barrier->kind != BARRIER_CHANGES ||
	    (barrier->text[0] == '\0' && control->acknowledged_invalidation_count == invalidation_count)) {
		send_to_agent(barrier->id, "%s", "");
		return;
	}
	uint32_t id = barrier->id | (barrier->is_sync_point ? CONTROL_SYNC_POINT_BIT : 0);
	control->pending_sync = (struct sync_point){id, invalidation_count};
	send_control(server->output, id, barrier->text);
	if (barrier->is_sync_point)
		send_to_agent(barrier->id, "%u", barrier->id);
}

/* Sends the buffered responses if they are due. Returns when to call again, or NEVER. */
static int64_t flush_responses(struct control *control)
{
	if (control->barriers == NULL)
		control->flush_deadline_ms = 0;
	else if (control->flush_deadline_ms == 0)
		control->flush_deadline_ms = now_ms() + RESPONSE_BATCH_MS;
	if (now_ms() < control->flush_deadline_ms)
		return control->flush_deadline_ms;
	flush_agent_lines();
	return NEVER;
}

int64_t complete_barriers(struct control *control)
{
	int64_t deadline_ms = NEVER;
	/* The node must run the commands in order, because one mount may lie below another. */
	bool is_change_pending = false;
	for (struct barrier **link = &control->barriers, *each; (each = *link) != NULL;) {
		bool is_change = each->kind == BARRIER_CHANGES;
		if (!(is_change && is_change_pending) &&
		    (is_ready(control, each) || now_ms() >= each->deadline_ms)) {
			complete_barrier(control, each);
			*link = each->next;
			free(each);
			continue;
		}
		is_change_pending = is_change_pending || is_change;
		deadline_ms = each->deadline_ms < deadline_ms ? each->deadline_ms : deadline_ms;
		link = &each->next;
	}
	control->server->has_barriers = control->barriers != NULL;
	int64_t flush_ms = flush_responses(control);
	return flush_ms < deadline_ms ? flush_ms : deadline_ms;
}

bool on_control_result(struct control *control, const struct control_result *result)
{
	const char *text = result->error == 0 ? "" : strerror((int)result->error);
	if (result->id == CONTROL_ID_IGNORED)
		return true;
	if (result->id == control->pending_sync.id)
		control->acknowledged_invalidation_count = control->pending_sync.invalidation_count;
	if (result->id & CONTROL_SYNC_POINT_BIT)
		return true;
	if (result->id != 0)
		send_to_agent(result->id, "%s", text);
	else if (result->error == 0)
		send_to_agent(0, "%u %u", control->remote_pid, control->server->ids->mapped_id_count);
	else
		print_diagnostic("cannot mount the remote filesystem: %s", text);
	return result->id != 0 || result->error == 0;
}
