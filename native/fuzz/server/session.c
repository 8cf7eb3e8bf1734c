/*
 * Plays the remote node and the agent. Each message is sent only after the previous one has been handled, so that
 * an input takes the same path through the server every time.
 */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "harness.h"

enum {
	/* The time after which a request counts as hung. None on a tmpfs takes this long, even on a busy machine. */
	HANG_TIMEOUT_SECONDS = 60,
	/*
	 * An unknown opcode, which gets ENOSYS from the worker of its nodeid, after all earlier requests for that
	 * worker.
	 */
	PROBE_OPCODE = 999,
};

static void remember_nodeid(struct session *session, uint64_t nodeid)
{
	memmove(session->nodeids + 1, session->nodeids, sizeof session->nodeids - sizeof nodeid);
	session->nodeids[0] = nodeid;
}

static void remember_file(struct session *session, uint64_t nodeid, const struct fuse_open_out *out)
{
	memmove(session->files + 1, session->files, sizeof session->files - sizeof session->files[0]);
	session->files[0] = (struct open_file){nodeid, out->fh};
}

/* Remembers the nodeid, the handle or both in a successful response, whose size tells which it holds. */
static void learn_from_response(struct session *session, const void *body, size_t length)
{
	const struct fuse_entry_out *entry = body;
	bool is_creation = length == sizeof *entry + sizeof(struct fuse_open_out);
	if ((is_creation || length == sizeof *entry) && entry->nodeid != 0)
		remember_nodeid(session, entry->nodeid);
	if (is_creation)
		remember_file(session, entry->nodeid, (const void *)(entry + 1));
	else if (session->request.opcode == FUSE_OPEN && length == sizeof(struct fuse_open_out))
		remember_file(session, session->request.nodeid, body);
}

static bool on_message(void *receiver, const struct message *message, const void *body)
{
	struct session *session = receiver;
	const struct fuse_out_header *out = body;
	if (memmem(body, message->length, SECRET, strlen(SECRET)) != NULL)
		fail(SECRET);
	if (message->type == MESSAGE_CONTROL) {
		struct control_result result = {.id = *(const uint32_t *)body};
		wire_send(&session->wire, MESSAGE_CONTROL_RESULT, &result, sizeof result, NULL, 0);
	}
	if (message->type == MESSAGE_PROGRAM_CHANGED)
		wire_send(&session->wire, MESSAGE_PROGRAM_KILLED, NULL, 0, NULL, 0);
	if (message->type != MESSAGE_RESPONSE && message->type != MESSAGE_ORDERED_RESPONSE &&
	    message->type != MESSAGE_LOCK_RESPONSE)
		return true;
	if (out->len != message->length || out->error > 0 || out->error <= -512)
		fail("the kernel would reject this response");
	if (out->unique == session->last_id)
		session->is_waiting = false;
	else if (out->unique == session->request.unique && out->error == 0)
		learn_from_response(session, out + 1, message->length - sizeof *out);
	return true;
}

/* Reads the server's responses to control commands. Returns false at the end of the server's output. */
static bool read_control_lines(struct session *session)
{
	struct buffer *lines = &session->control_lines;
	ssize_t length = read(session->control, buffer_reserve(lines, 4096), 4096);
	buffer_commit(lines, length > 0 ? (size_t)length : 0);
	for (const uint8_t *end; (end = memchr(buffer_front(lines), '\n', buffer_length(lines))) != NULL;) {
		/* The remote node can send a result for any ID, so this ID may come early. That is harmless. */
		if (strtoul((const char *)buffer_front(lines), NULL, 10) == session->last_id)
			session->is_waiting = false;
		buffer_consume(lines, (size_t)(end + 1 - buffer_front(lines)));
	}
	return length > 0;
}

/* Handles the server's messages until it responds to `last_id`, or ends the session. */
static void wait_for_response(struct session *session)
{
	int64_t deadline_ms = now_ms() + HANG_TIMEOUT_SECONDS * 1000;
	struct pollfd watched[] = {{session->wire.input, POLLIN, 0}, {session->control, POLLIN, 0}};
	for (session->is_waiting = true; session->is_waiting && !session->has_ended;) {
		wire_flush(&session->wire);
		if (poll(watched, 2, ms_until(deadline_ms)) == 0 || now_ms() > deadline_ms)
			fail("the file server hangs");
		if (watched[0].revents && !wire_fill(&session->wire))
			watched[0].fd = -1;
		if (!wire_dispatch(&session->wire, on_message, session))
			fail("the file server has sent a malformed message");
		session->has_ended = watched[1].revents && !read_control_lines(session);
	}
}

void start_session(struct session *session)
{
	struct hello hello = {.version = FILES_VERSION, .pid = 1};
	set_nonblocking(session->wire.input);
	wire_send(&session->wire, MESSAGE_HELLO, &hello, sizeof hello, NULL, 0);
	wire_send(&session->wire, MESSAGE_CONTROL_RESULT, &(struct control_result){0},
	          sizeof(struct control_result), NULL, 0);
	for (const char *const *rule = tree_rules; *rule != NULL; rule += 1)
		dprintf(session->control, "0 add-rule %s\n", *rule);
	send_control_command(session, "begin 1");
	send_control_command(session, "begin 2");
}

void send_request(struct session *session, const struct fuse_in_header *header, size_t length)
{
	/* Some requests get no response, or get it much later. So wait for a probe instead. */
	struct fuse_in_header probe = {
		.len = sizeof probe,
		.opcode = PROBE_OPCODE,
		.unique = ++session->last_id,
		.nodeid = header->nodeid,
	};
	session->request = *header;
	wire_send(&session->wire, MESSAGE_REQUEST, header, length, NULL, 0);
	wire_send(&session->wire, MESSAGE_REQUEST, &probe, sizeof probe, NULL, 0);
	wait_for_response(session);
}

void send_control_command(struct session *session, const char *command)
{
	dprintf(session->control, "%u %s\n", ++session->last_id, command);
	wait_for_response(session);
}

void end_session(struct session *session)
{
	if (!session->is_out_of_step)
		send_control_command(session, "end 1 now");
	wire_flush(&session->wire);
	shutdown(session->wire.output, SHUT_WR);
	while (!session->has_ended)
		wait_for_response(session);
	close(session->wire.input);
	close(session->control);
	close(session->directory);
	buffer_free(&session->wire.received);
	buffer_free(&session->wire.queued);
	for (size_t i = 0; i < FLOWS_MAX; i += 1)
		free(session->wire.incomplete[i].body);
	buffer_free(&session->control_lines);
}
