/*
 * The event loop of `dsh-files serve`, which starts `dsh-files mount` on the remote node over ssh and serves
 * its requests.
 *
 * The agent writes control commands to standard input, one per line. Each starts with a numeric ID and gets one
 * response line, in any order:
 *
 *   ID mount caller PATH      mount the local node's PATH at the same path in the mount namespace
 *   ID mount system PATH      the same, read-only
 *   ID mount node PATH        mount the remote node's PATH at the same path
 *   ID mount node-file PATH   the same for a file
 *   ID mount node-system      the same for all system directories (/usr, /etc and so on)
 *   ID check-unused           fail with EBUSY while a remote process uses the namespace
 *   ID export PATH            add a command's working directory to the export policy
 *   ID unexport PATH          remove that directory again, because the command has exited
 *   ID sync                   respond once the remote kernel has processed all invalidations so far
 *   ID release                sent when no process uses the forwarded files. Close descriptors and stop
 *                             the worker processes (mount-workers.h), so that filesystems can be unmounted
 *   ID release local          sent when only background processes use the files. Close descriptors, but
 *                             keep the workers running, so that only local filesystems can be unmounted
 *
 * A response is the ID, followed by an error message on failure. ID 0 marks unsolicited lines. The first such
 * line is sent when the remote namespaces are ready, and holds the PID of the remote process whose namespaces
 * commands join. Later lines with ID 0 report failed writes.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clock.h"
#include "diagnostic.h"
#include "descriptors.h"
#include "memory.h"
#include "mount-workers.h"
#include "server.h"

enum { LINE_BYTES_MAX = PATH_MAX + 64 };

/* The state of the event loop. */
struct session {
	struct server server;
	/* Control commands that have been read from the agent but not handled yet. */
	struct buffer control_input;
	/* Whether the preamble (FILES_PREAMBLE in wire.h) and MESSAGE_HELLO have arrived. */
	bool has_preamble;
	bool has_hello;
	/* The PID of the remote process whose namespaces commands join. */
	uint32_t remote_pid;
	/*
	 * The last `sync` command that was sent to the remote node, and the number of invalidations that were
	 * sent before that command.
	 */
	struct sync_point {
		uint32_t id;
		uint64_t invalidation_count;
	} pending_sync;
	/* The number of invalidations that the remote kernel has certainly processed. */
	uint64_t acknowledged_invalidation_count;
	int64_t next_heartbeat_ms;
};

static void reply_to_agent(uint32_t id, const char *text)
{
	dprintf(STDOUT_FILENO, "%u %s\n", id, text);
}

/* Applies a control command to the export policy and the mount points, in this process and in all workers. */
static void apply_control_command(struct server *server, const char *command)
{
	const char *path = strchr(command, '/');
	if (strcmp(command, "mount node-system") == 0)
		add_system_mount_points(server);
	else if (strncmp(command, "export ", 7) == 0)
		policy_add_working_directory(&server->policy, command + 7);
	else if (strncmp(command, "unexport ", 9) == 0)
		policy_remove_working_directory(&server->policy, command + 9);
	else if (path != NULL && strncmp(command, "mount node", 10) == 0)
		add_mount_point(server, path, command[10] == ' ');
	workers_broadcast(server, command);
}

/*
 * Sends a control command to the remote node. `text` is one of the strings that MESSAGE_CONTROL lists (wire.h).
 */
static void send_control(struct server *server, uint32_t id, const char *text)
{
	wire_send(&server->wire, MESSAGE_CONTROL, &id, sizeof id, text, strlen(text) + 1);
}

/*
 * Handles the remote part of `export`. System directories are mounted read-only, so a working directory inside
 * one needs a writable mount of its own. Any other directory needs no mount.
 */
static void mount_if_in_system_directory(struct server *server, uint32_t id, const char *path)
{
	char command[LINE_BYTES_MAX];
	snprintf(command, sizeof command, "caller %s", path);
	if (!is_system_path(path)) {
		reply_to_agent(id, "");
		return;
	}
	/* The directory may just have been replaced, in which case the remote node must mount the new one. */
	handle_local_changes(server);
	send_control(server, id, command);
}

/* Handles `sync`. Usually nothing has changed, and no round trip is needed. */
static void sync_invalidations(struct session *session, uint32_t id)
{
	struct server *server = &session->server;
	handle_local_changes(server);
	if (session->acknowledged_invalidation_count == server->invalidation_count) {
		reply_to_agent(id, "");
		return;
	}
	session->pending_sync = (struct sync_point){id, server->invalidation_count};
	send_control(server, id, "");
}

static void on_control_command(struct session *session, char *line)
{
	struct server *server = &session->server;
	char *command;
	uint32_t id = (uint32_t)strtoul(line, &command, 10);
	apply_control_command(server, command + 1);
	if (strcmp(command, " sync") == 0) {
		sync_invalidations(session, id);
	} else if (strncmp(command, " release", 8) == 0) {
		close_inodes_for_unmount(server);
		if (strcmp(command, " release") == 0)
			workers_stop(server, server->home_path);
		reply_to_agent(id, "");
	} else if (strncmp(command, " export ", 8) == 0) {
		mount_if_in_system_directory(server, id, command + 8);
	} else if (strncmp(command, " unexport ", 10) == 0) {
		reply_to_agent(id, "");
	} else if (strncmp(command, " mount ", 7) == 0) {
		send_control(server, id, command + 7);
	} else if (strcmp(command, " check-unused") == 0) {
		send_control(server, id, "unused");
	}
}

/* Reads and handles control commands. Returns false if the agent has disconnected. */
static bool read_control_commands(struct session *session)
{
	struct buffer *control_input = &session->control_input;
	ssize_t length = read(STDIN_FILENO, buffer_reserve(control_input, LINE_BYTES_MAX), LINE_BYTES_MAX);
	if (length <= 0)
		return length < 0 && (errno == EAGAIN || errno == EINTR);
	buffer_commit(control_input, (size_t)length);
	char *end;
	while ((end = memchr(buffer_front(control_input), '\n', buffer_length(control_input))) != NULL) {
		char *line = (char *)buffer_front(control_input);
		*end = '\0';
		on_control_command(session, line);
		buffer_consume(control_input, (size_t)(end + 1 - line));
	}
	return buffer_length(control_input) < LINE_BYTES_MAX;
}

static bool on_hello(struct session *session, const struct hello *hello, size_t length)
{
	if (length != sizeof *hello || hello->version != FILES_VERSION) {
		print_diagnostic("the remote node runs a different version of dsh; run dshctl up");
		return false;
	}
	session->has_hello = true;
	session->server.maps_all_ids = hello->mapped_id_count != 0;
	session->remote_pid = hello->pid;
	return true;
}

static bool on_control_result(struct session *session, const struct control_result *result)
{
	const char *text = result->error == 0 ? "" : strerror((int)result->error);
	char pid[16];
	if (result->id == CONTROL_ID_IGNORED)
		return true;
	snprintf(pid, sizeof pid, "%u", session->remote_pid);
	if (result->id == 0 && result->error != 0)
		print_diagnostic("cannot mount the remote filesystem: %s", text);
	else
		reply_to_agent(result->id, result->id == 0 ? pid : text);
	if (result->id == session->pending_sync.id)
		session->acknowledged_invalidation_count = session->pending_sync.invalidation_count;
	return result->id != 0 || result->error == 0;
}

static void send_heartbeat_if_due(struct session *session)
{
	if (now_ms() < session->next_heartbeat_ms)
		return;
	wire_send(&session->server.wire, MESSAGE_HEARTBEAT, NULL, 0, NULL, 0);
	session->next_heartbeat_ms = now_ms() + HEARTBEAT_INTERVAL_MS;
	wire_flush(&session->server.wire);
}

static bool on_message(void *receiver, const struct message *message, const void *body)
{
	struct session *session = receiver;
	struct inode *inode;
	/*
	 * Check for a due heartbeat between messages, because on a slow disk, handling the requests that
	 * arrived together may take seconds.
	 */
	send_heartbeat_if_due(session);
	switch (message->type) {
	case MESSAGE_HELLO:
		return on_hello(session, body, message->length);
	case MESSAGE_REQUEST:
		return session->has_hello && dispatch_request(&session->server, body, message->length);
	case MESSAGE_PREFETCH_OPENED:
		if (message->length != sizeof(uint64_t))
			return false;
		inode = inode_find(&session->server.inodes, *(const uint64_t *)body);
		if (inode != NULL)
			record_prefetch_hit(inode);
		return true;
	case MESSAGE_CONTROL_RESULT:
		if (message->length != sizeof(struct control_result))
			return false;
		return on_control_result(session, body);
	case MESSAGE_CONTROL:
		if (session->server.is_worker)
			apply_control_command(&session->server, body);
		return session->server.is_worker;
	default:
		return message->type == MESSAGE_HEARTBEAT;
	}
}

static bool receive_messages(struct session *session)
{
	struct wire *wire = &session->server.wire;
	if (!wire_fill(wire) || (!session->has_preamble && !skip_preamble(wire, &session->has_preamble)))
		return false;
	return !session->has_preamble || wire_dispatch(wire, on_message, session);
}

static bool poll_once(struct session *session)
{
	enum { FROM_AGENT, FROM_NODE, TO_NODE, INOTIFY, MOUNT_TABLE, FSYNC_DONE, FIXED_ENTRY_COUNT };
	struct server *server = &session->server;
	struct wire *wire = &server->wire;
	if (workers_start(server)) {
		session->control_input = (struct buffer){0};
		session->next_heartbeat_ms = NEVER;
	}
	int batch_timeout_ms = change_batch_timeout_ms(server);
	bool is_congested = wire_is_congested(wire) || workers_are_congested(server);
	struct pollfd watched[FIXED_ENTRY_COUNT + MOUNTS_MAX] = {
		[FROM_AGENT] = {.fd = server->is_worker ? -1 : STDIN_FILENO, .events = POLLIN},
		/* Backpressure: stop reading requests while responses are piling up. */
		[FROM_NODE] = {.fd = is_congested ? -1 : wire->input, .events = POLLIN},
		[TO_NODE] = {.fd = buffer_length(&wire->queued) > 0 ? wire->output : -1, .events = POLLOUT},
		[INOTIFY] = {.fd = batch_timeout_ms < 0 ? server->inodes.inotify : -1, .events = POLLIN},
		[MOUNT_TABLE] = {.fd = server->mount_table, .events = POLLPRI},
		[FSYNC_DONE] = {.fd = server->fsync_pipe[0], .events = POLLIN},
	};
	int wait_ms =
		min_timeout_ms(ms_until(session->next_heartbeat_ms), lock_retry_timeout_ms(&server->locks));
	size_t count = FIXED_ENTRY_COUNT + workers_prepare_poll(server, watched + FIXED_ENTRY_COUNT);
	if (poll(watched, count, min_timeout_ms(wait_ms, batch_timeout_ms)) < 0)
		return errno == EINTR;
	send_heartbeat_if_due(session);
	if (!workers_relay_output(server, watched + FIXED_ENTRY_COUNT))
		return false;
	if (watched[MOUNT_TABLE].revents) {
		workers_read_mounts(server);
		handle_mount_change(server);
	}
	if (watched[FSYNC_DONE].revents)
		complete_fsync(server);
	handle_local_changes_batched(server, watched[INOTIFY].revents != 0);
	if (watched[FROM_AGENT].revents && !read_control_commands(session))
		return false;
	if (watched[FROM_NODE].revents && !receive_messages(session))
		return false;
	retry_locks(server);
	return wire_flush(wire);
}

int run_server(char *const argv[])
{
	struct session session = {0};
	struct server *server = &session.server;
	server->epoch = 1;
	server->descriptors_max = raise_descriptor_limit();
	umask(0);
	signal(SIGPIPE, SIG_IGN);
	int shell_socket = start_remote_shell(argv + 1);
	/* Let the kernel reap children. */
	signal(SIGCHLD, SIG_IGN);
	if (shell_socket < 0 || !open_root(server, "/")) {
		print_diagnostic("cannot serve files: %s", strerror(errno));
		return 1;
	}
	set_nonblocking(shell_socket);
	server->wire = (struct wire){.input = shell_socket, .output = shell_socket};
	policy_protect_home(&server->policy, argv[0]);
	policy_add_working_directory(&server->policy, argv[0]);
	stat_file(AT_FDCWD, argv[0], &server->home_status);
	server->home_path = argv[0];
	workers_read_mounts(server);
	add_default_mount_points(server);
	while (poll_once(&session))
		continue;
	/* Skip cleanup, because the kernel frees everything faster. */
	_exit(0);
}
