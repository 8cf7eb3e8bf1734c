/*
 * The remote end, which starts the runner and the remote filesystems, and outlives any one login. Each login
 * hands over its standard input and output, and then only waits, because sshd closes them when it exits.
 *
 * This end has no timeout of its own. It exits with the runner, which enforces the lease.
 */
#include "remote.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "control-socket.h"
#include "descriptors.h"
#include "diagnostic.h"
#include "installation.h"
#include "streams.h"

enum { ARGUMENTS_MAX = 8, FIRST_LOGIN_TIMEOUT_MS = 60 * 1000 };

/* A login that has been sent TRANSPORT_PREAMBLE, but that the local end has not chosen yet. */
struct pending_login {
	/* The control connection of the login's process. */
	int control;
	int input;
	int output;
	int watch_index;
};

struct remote_end {
	/* The state that both ends have. It is the first member, so that open_stream can find the others. */
	struct transport transport;
	const char *dshexec;
	/* The control connection of the login that provides the current connection, or -1. */
	int login;
	/* How many logins have provided the connection. */
	size_t login_count;
	/* The logins that have not been chosen yet, oldest first. */
	struct pending_login pending[PENDING_LOGINS_MAX];
	size_t pending_count;
};

static pid_t runner_pid;
/* The time until which the loss of the login means that SIGTERM has gone to its whole session. */
static _Atomic int64_t session_stop_deadline_ms;

/*
 * Signals the runner, unless it has been reaped. The kernel reaps it, and may then give its PID to a process
 * that is not a child of this one.
 */
static void signal_runner(int number)
{
	int saved_errno = errno;
	if (waitid(P_PID, (id_t)runner_pid, &(siginfo_t){0}, WEXITED | WNOHANG | WNOWAIT) == 0)
		kill(runner_pid, number);
	errno = saved_errno;
}

static void forward_to_runner(int number)
{
	session_stop_deadline_ms = now_ms() + SESSION_STOP_MS;
	signal_runner(number);
}

_Noreturn static void exec_program(const char *dshexec, const struct packet *open, int socket, int errors)
{
	char *argv[ARGUMENTS_MAX + 1] = {(char *)dshexec};
	char *arguments = strndup((const char *)open->payload, open->length);
	for (size_t i = 1; i < ARGUMENTS_MAX; i += 1)
		argv[i] = strsep(&arguments, " ");
	dup2(socket, STDIN_FILENO);
	dup2(socket, STDOUT_FILENO);
	dup2(errors, STDERR_FILENO);
	signal(SIGCHLD, SIG_DFL);
	signal(SIGPIPE, SIG_DFL);
	execv(dshexec, argv);
	/* The error of --files ends with a field for the agent (src/core/wire/forwarding-error.ts). */
	bool is_mount = argv[1] != NULL && strcmp(argv[1], "--files") == 0;
	const char *field = is_mount ? OBSTACLE_SEPARATOR OBSTACLE_NOT_INSTALLED : "";
	print_diagnostic("cannot run %s: %s: reinstall dsh%s", dshexec, strerror(errno), field);
	_exit(EXIT_NOT_FOUND);
}

static void open_stream(struct transport *transport, const struct packet *open)
{
	int sockets[2] = {-1, -1}, errors[2] = {-1, -1};
	bool has_descriptors = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) == 0 &&
	                       pipe2(errors, O_CLOEXEC) == 0;
	if (open->stream == CHANNEL_STREAM)
		enlarge_send_buffer(sockets[1]);
	pid_t child = has_descriptors ? fork() : -1;
	if (child == 0)
		exec_program(((struct remote_end *)transport)->dshexec, open, sockets[1], errors[1]);
	if (child > 0 && open->stream == CHANNEL_STREAM) {
		runner_pid = child;
		signal(SIGTERM, forward_to_runner);
		signal(SIGHUP, forward_to_runner);
	}
	if (child > 0) {
		set_nonblocking(errors[0]);
		add_stream(transport, open, sockets[0])->error_input = errors[0];
	} else {
		char reason[128];
		int length = snprintf(reason, sizeof reason, "cannot start a process on the node: %s\n",
		                      strerror(errno));
		sequencer_send(&transport->sequencer, (struct packet){PACKET_CLOSE, open->stream,
		                                                      (uint8_t *)reason, (size_t)length});
		close_descriptor(&sockets[0]);
		close_descriptor(&errors[0]);
	}
	close_descriptor(&sockets[1]);
	close_descriptor(&errors[1]);
}

/* Lets a login exit. The byte tells it that this end is still running. */
static void release_login(int *control)
{
	if (*control >= 0)
		send(*control, "", 1, MSG_DONTWAIT);
	close_descriptor(control);
}

static struct pending_login take_pending(struct remote_end *self, size_t index)
{
	struct pending_login login = self->pending[index];
	self->pending_count -= 1;
	memmove(self->pending + index, self->pending + index + 1,
	        (self->pending_count - index) * sizeof login);
	return login;
}

static void drop_pending(struct remote_end *self, size_t index)
{
	struct pending_login login = take_pending(self, index);
	release_login(&login.control);
	close(login.input);
	close(login.output);
}

/*
 * Makes a pending login the connection, and drops the older ones. The local end has given those up, but may
 * have started the newer ones since it chose this one.
 */
static void switch_to_pending(struct remote_end *self, size_t index)
{
	struct pending_login login = take_pending(self, index);
	for (size_t i = 0; i < index; i += 1)
		drop_pending(self, 0);
	/* The first login stays, because logind or Slurm may kill what it has started when its session ends. */
	if (self->login_count++ > 1)
		release_login(&self->login);
	self->login = login.control;
	transport_reconnect(&self->transport, login.input, login.output);
}

/* Switches to a login on which the local end has sent data, and drops those that have ended. */
static void handle_pending_logins(struct remote_end *self)
{
	for (size_t i = self->pending_count; i-- > 0;) {
		int available_bytes = 0;
		if (!watch_is_ready(&self->transport.list, self->pending[i].watch_index))
			continue;
		if (ioctl(self->pending[i].input, FIONREAD, &available_bytes) == 0 && available_bytes > 0) {
			switch_to_pending(self, i);
			return;
		}
		drop_pending(self, i);
	}
}

static void handle_request(struct remote_end *self, const struct control_request *request)
{
	static const char preamble[] = TRANSPORT_PREAMBLE;
	if (strcmp(request->text, STOP_REQUEST) == 0)
		exit(0);
	if (self->pending_count == PENDING_LOGINS_MAX)
		drop_pending(self, 0);
	struct pending_login login = {request->socket, request->descriptors[0], request->descriptors[1], -1};
	self->pending[self->pending_count++] = login;
	set_nonblocking(login.output);
	if (write(login.output, preamble, sizeof preamble - 1) != sizeof preamble - 1)
		drop_pending(self, self->pending_count - 1);
}

static bool poll_once(struct remote_end *self, int listener, const char *id)
{
	static struct control_request request;
	struct transport *transport = &self->transport;
	transport->list.count = 0;
	int listener_index = watch_add(&transport->list, listener, POLLIN);
	for (size_t i = 0; i < self->pending_count; i += 1)
		self->pending[i].watch_index = watch_add(&transport->list, self->pending[i].input, POLLIN);
	if (!transport_poll(transport))
		return false;
	if (transport->input < 0)
		release_login(&self->login);
	/* systemd sends this signal itself, but other init systems do not. */
	if (transport->input < 0 && now_ms() < session_stop_deadline_ms) {
		session_stop_deadline_ms = 0;
		signal_runner(SIGHUP);
	}
	handle_pending_logins(self);
	if (watch_is_ready(&transport->list, listener_index) && control_accept(listener, id, &request))
		handle_request(self, &request);
	return true;
}

_Noreturn static void run_remote_end(int listener, const char *id, const char *dshexec)
{
	static const char serve[] = "--serve";
	static struct remote_end self = {.login = -1};
	static struct control_request first_login = {.socket = -1};
	setsid();
	close_descriptors_except(&listener, 1);
	open_missing_standard_descriptors();
	lock_installation();
	signal(SIGPIPE, SIG_IGN);
	/* Let the kernel reap the programs. Their streams show when they exit. */
	signal(SIGCHLD, SIG_IGN);
	transport_init(&self.transport);
	self.dshexec = dshexec;
	self.transport.open_stream = open_stream;
	open_stream(&self.transport,
	            &(struct packet){PACKET_OPEN, CHANNEL_STREAM, (const uint8_t *)serve, sizeof serve - 1});
	while (!control_accept(listener, id, &first_login))
		if (poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, FIRST_LOGIN_TIMEOUT_MS) == 0)
			exit(0);
	handle_request(&self, &first_login);
	/* The first login has no rival, and waiting would add a round trip to every cold start. */
	if (self.pending_count > 0)
		switch_to_pending(&self, 0);
	/* Until the agent's first packet has arrived, the runner has no lease, and so nobody to wait for. */
	while (find_stream(&self.transport, CHANNEL_STREAM) != NULL &&
	       (self.transport.input >= 0 || self.transport.sequencer.received_offset > 0) &&
	       poll_once(&self, listener, id))
		continue;
	transport_finish(&self.transport);
	exit(0);
}

bool start_remote_end(const char *id, const char *dshexec)
{
	int listener = control_listen(END_REMOTE, id);
	pid_t child = listener < 0 ? -1 : fork();
	if (child == 0)
		run_remote_end(listener, id, dshexec);
	if (child < 0)
		print_diagnostic("cannot start the remote end of the transport: %s", strerror(errno));
	close_descriptor(&listener);
	return child > 0;
}

/* Returns true once the control connection is readable, or false if sshd closes its end of `stream` first. */
static bool wait_for_response(int connection, int stream)
{
	struct pollfd watched[] = {{.fd = connection, .events = POLLIN}, {.fd = stream}};
	while (poll(watched, 2, -1) < 0 && errno == EINTR)
		continue;
	return watched[0].revents != 0;
}

int run_remote_request(const char *id, const char *text)
{
	int connection = control_send(END_REMOTE, id, text, (int[]){STDIN_FILENO, STDOUT_FILENO});
	if (connection < 0 && errno != ECONNREFUSED) {
		print_diagnostic("cannot reach the remote end of the transport: %s", strerror(errno));
		return EXIT_NOT_STARTED;
	}
	if (connection < 0)
		return EXIT_LOST;
	/* sshd may close the output first, and would discard the last packets of the input if this process exited. */
	bool has_response =
		wait_for_response(connection, STDOUT_FILENO) || wait_for_response(connection, STDIN_FILENO);
	return has_response && read(connection, &(char){0}, 1) <= 0 ? EXIT_LOST : 0;
}
