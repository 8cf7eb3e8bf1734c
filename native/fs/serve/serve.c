/*
 * `dsh-files serve HOME SHELL...`: starts the other end by the remote shell and serves it. The agent
 * sends lines to its input, and gets one back for each, in any order:
 *
 *   NUMBER show caller PATH      the node is to show that path of this machine, where the view has something else
 *   NUMBER show system PATH      the same, for reading only
 *   NUMBER show node PATH        the node is to show its own directory there
 *   NUMBER show node-file PATH   the same for a file
 *   NUMBER show node-system      the same for all system directories
 *   NUMBER own PATH              a command works there (struct shown)
 *   NUMBER leave PATH            it has ended
 *   NUMBER settle                the answer comes when the node knows of all changes here until now
 *   NUMBER show unused           fails with EBUSY while a process on the node uses the view
 *   NUMBER release               no process uses the files now: file systems may be unmounted
 *   NUMBER release local         only background processes use them: the same, except for network file systems
 *
 * The answer is the number, and what went wrong, if anything did. The first line is 0 and the process
 * at the node whose view of the files commands can join; it comes when that view is ready. Later lines with 0 report a loss.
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

struct session {
	struct server server;
	struct buffer lines;
	/* The preamble has come, and then the greeting. */
	bool is_open;
	bool is_greeted;
	/* At the node, whose view of the files commands can join. */
	uint32_t process;
	/* The last order to settle for which the node was asked, and how many invalidations there were. */
	struct settling {
		uint32_t number;
		uint64_t invalidations;
	} asked;
	/* How many of them the node's kernel has taken for sure. */
	uint64_t taken;
	int64_t beat_ms;
};

static void reply(uint32_t number, const char *text)
{
	dprintf(STDOUT_FILENO, "%u %s\n", number, text);
}

/* What concerns all files here. */
static void note_order(struct server *server, const char *order)
{
	const char *path = strchr(order, '/');
	if (strcmp(order, "show node-system") == 0)
		add_places_of_system(server);
	else if (strncmp(order, "own ", 4) == 0)
		shown_own(&server->shown, order + 4);
	else if (strncmp(order, "leave ", 6) == 0)
		shown_leave(&server->shown, order + 6);
	else if (path != NULL && strncmp(order, "show node", 9) == 0)
		add_place(server, path, order[9] == ' ');
	mounts_tell(server, order);
}

/* `what` is an order without `show `, or empty. */
static void show(struct server *server, uint32_t number, const char *what)
{
	wire_send(&server->wire, MESSAGE_SHOW, &number, sizeof number, what, strlen(what) + 1);
}

static void own(struct server *server, uint32_t number, const char *path)
{
	char order[LINE_BYTES_MAX];
	/* There, the node uses a mount that is only for reading. */
	snprintf(order, sizeof order, "caller %s", path);
	if (!is_in_system(path)) {
		reply(number, "");
		return;
	}
	/* The directory may just have been replaced, and then the node must mount the new one. */
	handle_changes(server);
	show(server, number, order);
}

/* Usually nothing has changed, and the node need not be asked. */
static void settle(struct session *session, uint32_t number)
{
	struct server *server = &session->server;
	handle_changes(server);
	if (session->taken == server->invalidations) {
		reply(number, "");
		return;
	}
	session->asked = (struct settling){number, server->invalidations};
	show(server, number, "");
}

static void on_order(struct session *session, char *line)
{
	struct server *server = &session->server;
	char *order;
	uint32_t number = (uint32_t)strtoul(line, &order, 10);
	note_order(server, order + 1);
	if (strcmp(order, " settle") == 0) {
		settle(session, number);
	} else if (strncmp(order, " release", 8) == 0) {
		release_mounts(server);
		if (strcmp(order, " release") == 0)
			mounts_release(server, server->home_path);
		reply(number, "");
	} else if (strncmp(order, " own ", 5) == 0) {
		own(server, number, order + 5);
	} else if (strncmp(order, " leave ", 7) == 0) {
		reply(number, "");
	} else if (strncmp(order, " show ", 6) == 0) {
		show(server, number, order + 6);
	}
}

/* False: the agent is gone. */
static bool read_lines(struct session *session)
{
	struct buffer *lines = &session->lines;
	ssize_t length = read(STDIN_FILENO, buffer_reserve(lines, LINE_BYTES_MAX), LINE_BYTES_MAX);
	if (length <= 0)
		return length < 0 && (errno == EAGAIN || errno == EINTR);
	buffer_commit(lines, (size_t)length);
	char *end;
	while ((end = memchr(buffer_front(lines), '\n', buffer_length(lines))) != NULL) {
		char *line = (char *)buffer_front(lines);
		*end = '\0';
		on_order(session, line);
		buffer_consume(lines, (size_t)(end + 1 - line));
	}
	return buffer_length(lines) < LINE_BYTES_MAX;
}

static bool on_greeting(struct session *session, const struct greeting *greeting, size_t length)
{
	if (length != sizeof *greeting || greeting->version != FILES_VERSION) {
		complain("another version of dsh runs there: run dshctl up");
		return false;
	}
	session->is_greeted = true;
	session->server.knows_everybody = greeting->knows_everybody == 1;
	session->process = greeting->process;
	return true;
}

static bool on_shown(struct session *session, const struct result *result)
{
	const char *text = result->error == 0 ? "" : strerror((int)result->error);
	char process[16];
	if (result->number == UNANSWERED_ORDER)
		return true;
	snprintf(process, sizeof process, "%u", session->process);
	if (result->number == 0 && result->error != 0)
		complain("cannot show your files there: %s", text);
	else
		reply(result->number, result->number == 0 ? process : text);
	if (result->number == session->asked.number)
		session->taken = session->asked.invalidations;
	return result->number != 0 || result->error == 0;
}

static void beat(struct session *session)
{
	if (now_ms() < session->beat_ms)
		return;
	wire_send(&session->server.wire, MESSAGE_BEAT, NULL, 0, NULL, 0);
	session->beat_ms = now_ms() + BEAT_MS;
	wire_flush(&session->server.wire);
}

static bool on_message(void *receiver, const struct message *message, const void *body)
{
	struct session *session = receiver;
	struct file *file;
	/* A slow disk may need seconds for all that has come at once. */
	beat(session);
	switch (message->type) {
	case MESSAGE_GREETING:
		return on_greeting(session, body, message->length);
	case MESSAGE_REQUEST:
		return session->is_greeted && on_request(&session->server, body, message->length);
	case MESSAGE_OPENED:
		if (message->length != sizeof(uint64_t))
			return false;
		file = known_file(&session->server.known, *(const uint64_t *)body);
		if (file != NULL)
			note_opened(file);
		return true;
	case MESSAGE_SHOWN:
		if (message->length != sizeof(struct result))
			return false;
		return on_shown(session, body);
	case MESSAGE_SHOW:
		if (session->server.is_child)
			note_order(&session->server, body);
		return session->server.is_child;
	default:
		return message->type == MESSAGE_BEAT;
	}
}

static bool receive(struct session *session)
{
	struct wire *wire = &session->server.wire;
	if (!wire_fill(wire) || (!session->is_open && !skip_preamble(wire, &session->is_open)))
		return false;
	return !session->is_open || wire_handle(wire, on_message, session);
}

static bool take_turn(struct session *session)
{
	enum { ORDERS, FROM_NODE, TO_NODE, NOTICES, MOUNTS, SYNCED, COUNT };
	struct server *server = &session->server;
	struct wire *wire = &server->wire;
	if (mounts_start(server)) {
		session->lines = (struct buffer){0};
		session->beat_ms = NEVER;
	}
	int changes_ms = changes_wait_ms(server);
	bool is_choked = wire_is_choked(wire) || mounts_are_choked(server);
	struct pollfd watched[COUNT + MOUNTS_MAX] = {
		[ORDERS] = {.fd = server->is_child ? -1 : STDIN_FILENO, .events = POLLIN},
		/* Answers that nobody takes must not fill the memory. */
		[FROM_NODE] = {.fd = is_choked ? -1 : wire->input, .events = POLLIN},
		[TO_NODE] = {.fd = buffer_length(&wire->queued) > 0 ? wire->output : -1, .events = POLLOUT},
		[NOTICES] = {.fd = changes_ms < 0 ? server->known.notices : -1, .events = POLLIN},
		[MOUNTS] = {.fd = server->mount_table, .events = POLLPRI},
		[SYNCED] = {.fd = server->synced[0], .events = POLLIN},
	};
	int wait_ms = shorter_wait_ms(ms_until(session->beat_ms), retry_wait_ms(&server->locks));
	size_t count = COUNT + mounts_watch(server, watched + COUNT);
	if (poll(watched, count, shorter_wait_ms(wait_ms, changes_ms)) < 0)
		return errno == EINTR;
	beat(session);
	if (!mounts_take(server, watched + COUNT))
		return false;
	if (watched[MOUNTS].revents) {
		mounts_read(server);
		handle_mounts(server);
	}
	if (watched[SYNCED].revents)
		answer_synced(server);
	handle_changes_soon(server, watched[NOTICES].revents != 0);
	if (watched[ORDERS].revents && !read_lines(session))
		return false;
	if (watched[FROM_NODE].revents && !receive(session))
		return false;
	retry_locks(server);
	return wire_flush(wire);
}

int serve(char *const words[])
{
	struct session session = {0};
	struct server *server = &session.server;
	server->turn = 1;
	server->descriptors_max = raise_descriptor_limit();
	umask(0);
	signal(SIGPIPE, SIG_IGN);
	int shell = start_shell(words + 1);
	/* Nobody waits for children. */
	signal(SIGCHLD, SIG_IGN);
	if (shell < 0 || !open_root(server, "/")) {
		complain("cannot serve files: %s", strerror(errno));
		return 1;
	}
	set_nonblocking(shell);
	server->wire = (struct wire){.input = shell, .output = shell};
	shown_protect(&server->shown, words[0]);
	shown_own(&server->shown, words[0]);
	read_status(AT_FDCWD, words[0], &server->home);
	server->home_path = words[0];
	mounts_read(server);
	add_places_of_kernel(server);
	while (take_turn(&session))
		continue;
	/* The kernel frees everything faster than this program could. */
	_exit(0);
}
