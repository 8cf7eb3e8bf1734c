/*
 * The local end, and the two helpers that hand it logins and streams. It has no policy: the agent decides when to
 * log in (src/agent/transport/reconnect-schedule.ts), and this end switches to whichever login responds.
 */
#include "local.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "constants.generated.h"
#include "control-socket.h"
#include "descriptors.h"
#include "diagnostic.h"
#include "streams.h"

/* The agent's socket: the channel for the local end, and `report` for a login. */
enum { AGENT_DESCRIPTOR = 3 };

/* The text of a request that carries a login. Any other text is the arguments of a new stream. */
static const char login_request[] = "login";

/* A login that has not sent TRANSPORT_PREAMBLE yet. */
struct login {
	/* The remote shell's input and output, or -1 if this slot is free. */
	int socket;
	/*
	 * A socket to the agent. It receives a copy of the output up to the end of the preamble, which shows how the
	 * login went. What the agent sends is the remote shell's input, with which it can install the remote end.
	 */
	int report;
	/* How much of the preamble has arrived. */
	size_t matched_bytes;
	int watch_index;
	/* Whether the agent's input is waiting for room in `socket`. */
	bool is_input_blocked;
	int input_watch_index;
};

struct local_end {
	struct transport transport;
	struct login logins[PENDING_LOGINS_MAX];
	size_t login_count;
	uint32_t last_stream;
};

static void close_login(struct login *login)
{
	close_descriptor(&login->socket);
	close_descriptor(&login->report);
	login->watch_index = login->input_watch_index = -1;
}

static void switch_to_login(struct local_end *self, struct login *login)
{
	transport_reconnect(&self->transport, fcntl(login->socket, F_DUPFD_CLOEXEC, 0),
	                    fcntl(login->socket, F_DUPFD_CLOEXEC, 0));
	/*
	 * The remote end follows when it receives a packet, and there may be none to replay. The socket of the first
	 * login is never closed, because ssh would end the session in which the runner lives.
	 */
	if (sequencer_end_offset(&self->transport.sequencer) > 0)
		sequencer_send(&self->transport.sequencer, (struct packet){.type = PACKET_ACK});
	else
		login->socket = -1;
	for (size_t i = 0; i < PENDING_LOGINS_MAX; i += 1)
		close_login(&self->logins[i]);
}

/* Reads a login's output, but nothing beyond the preamble. */
static void read_login(struct local_end *self, struct login *login)
{
	static const char preamble[] = TRANSPORT_PREAMBLE;
	char bytes[4096];
	size_t length = 0;
	ssize_t available = recv(login->socket, bytes, sizeof bytes, MSG_PEEK);
	for (; (ssize_t)length < available && login->matched_bytes < sizeof preamble - 1; length += 1)
		login->matched_bytes = bytes[length] == preamble[login->matched_bytes]
		                               ? login->matched_bytes + 1
		                               : bytes[length] == preamble[0];
	if (length == 0 || read(login->socket, bytes, length) < 0 || write(login->report, bytes, length) < 0)
		close_login(login);
	else if (login->matched_bytes == sizeof preamble - 1)
		switch_to_login(self, login);
}

static void forward_input(struct login *login)
{
	static char bytes[65536];
	ssize_t available = recv(login->report, bytes, sizeof bytes, MSG_PEEK);
	ssize_t sent = available > 0 ? send(login->socket, bytes, (size_t)available, MSG_DONTWAIT) : 0;
	login->is_input_blocked = sent < 0 && errno == EAGAIN;
	if (!login->is_input_blocked && (sent <= 0 || read(login->report, bytes, (size_t)sent) != sent))
		close_login(login);
}

static void watch_login(struct watch_list *list, struct login *login)
{
	login->watch_index = login->input_watch_index = -1;
	if (login->socket < 0)
		return;
	login->watch_index = watch_add(list, login->socket, POLLIN);
	login->input_watch_index = login->is_input_blocked ? watch_add(list, login->socket, POLLOUT)
	                                                   : watch_add(list, login->report, POLLIN);
}

static void handle_request(struct local_end *self, struct control_request *request)
{
	close(request->socket);
	if (strcmp(request->text, login_request) == 0) {
		struct login *login = &self->logins[self->login_count++ % PENDING_LOGINS_MAX];
		close_login(login);
		*login = (struct login){request->descriptors[0], request->descriptors[1], 0, -1, false, -1};
		set_nonblocking(login->report);
		return;
	}
	struct packet open = {PACKET_OPEN, ++self->last_stream, (const uint8_t *)request->text,
	                      strlen(request->text)};
	add_stream(&self->transport, &open, request->descriptors[0])->error_output = request->descriptors[1];
	sequencer_send(&self->transport.sequencer, open);
}

static bool poll_once(struct local_end *self, int listener, const char *id)
{
	static struct control_request request;
	struct watch_list *list = &self->transport.list;
	list->count = 0;
	int listener_index = watch_add(list, listener, POLLIN);
	for (struct login *each = self->logins; each < self->logins + PENDING_LOGINS_MAX; each += 1)
		watch_login(list, each);
	if (!transport_poll(&self->transport))
		return false;
	for (struct login *each = self->logins; each < self->logins + PENDING_LOGINS_MAX; each += 1)
		if (watch_is_ready(list, each->watch_index))
			read_login(self, each);
		else if (watch_is_ready(list, each->input_watch_index))
			forward_input(each);
	if (watch_is_ready(list, listener_index) && control_accept(listener, id, &request))
		handle_request(self, &request);
	return true;
}

int run_local_end(const char *id)
{
	static struct local_end self;
	int listener = control_listen(END_LOCAL, id);
	if (listener < 0 || puts("ready") < 0 || fflush(stdout) != 0) {
		print_diagnostic("cannot create the control socket: %s", strerror(errno));
		return EXIT_NOT_STARTED;
	}
	signal(SIGPIPE, SIG_IGN);
	for (size_t i = 0; i < PENDING_LOGINS_MAX; i += 1)
		self.logins[i] = (struct login){.socket = -1, .report = -1};
	transport_init(&self.transport);
	struct packet channel = {.type = PACKET_OPEN, .stream = CHANNEL_STREAM};
	add_stream(&self.transport, &channel, AGENT_DESCRIPTOR)->error_output = STDERR_FILENO;
	while (poll_once(&self, listener, id))
		continue;
	transport_finish(&self.transport);
	return 0;
}

static int report_unreachable_end(void)
{
	print_diagnostic("cannot reach the local end of the transport: %s", strerror(errno));
	return EXIT_NOT_STARTED;
}

int exec_login(const char *id, char *const argv[])
{
	int ends[2];
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0 ||
	    control_send(END_LOCAL, id, login_request, (int[]){ends[0], AGENT_DESCRIPTOR}) < 0)
		return report_unreachable_end();
	close(AGENT_DESCRIPTOR);
	dup2(ends[1], STDIN_FILENO);
	dup2(ends[1], STDOUT_FILENO);
	execvp(argv[0], argv);
	/* Not EXIT_NOT_FOUND, which the agent would take for the status of the remote command. */
	print_diagnostic("cannot run %s: %s", argv[0], strerror(errno));
	return EXIT_NOT_STARTED;
}

int request_stream(const char *id, const char *arguments)
{
	int descriptors[] = {STDIN_FILENO, STDERR_FILENO};
	return control_send(END_LOCAL, id, arguments, descriptors) < 0 ? report_unreachable_end() : 0;
}
