/* Applies the node's messages to a relay, and stops the relay when its commands are fenced. */
#include <errno.h>
#include <stdlib.h>

#include "clock.h"
#include "descriptors.h"
#include "fence.h"
#include "journal.h"
#include "memory.h"
#include "pipes.h"

/* The PIPE_OPEN of a successor directly follows PIPE_CLOSE, but it may be refused. */
enum { LINGER_MS = 2000 };

static void add_client(struct local_pipe *pipe, uint32_t id)
{
	struct command *command = acquire_command(pipe->server, id & ~DAEMON_BIT);
	struct pipe_client *client = pipe->clients;
	while (client != NULL && client->command != command)
		client = client->next;
	if (client != NULL) {
		release_command(command);
	} else {
		client = allocate(1, sizeof *client);
		*client = (struct pipe_client){pipe->clients, command, 0};
		pipe->clients = client;
	}
	client->daemon_bit |= id & DAEMON_BIT;
}

static void remove_client(struct pipe_client **link)
{
	struct pipe_client *client = *link;
	*link = client->next;
	release_command(client->command);
	free(client);
}

static void stop_relay(struct local_pipe *pipe)
{
	if (!pipe->is_fenced)
		send_pipe_event(pipe, PIPE_FENCED, 0);
	pipe->is_fenced = true;
	close_descriptor(&pipe->reader);
	close_descriptor(&pipe->writer);
}

/* Returns a command for which begin_change has succeeded, or stops the relay and returns NULL. */
static struct command *begin_pipe_change(struct local_pipe *pipe)
{
	if (pipe->server->policy.is_suspended)
		stop_relay(pipe);
	for (struct pipe_client **link = &pipe->clients, *each; !pipe->is_fenced && (each = *link) != NULL;) {
		/* The oldest client remains after its exit, because it may have left a process behind. */
		if (each->next != NULL && each->command->id != 0 && !each->command->is_running)
			remove_client(link);
		else if (begin_change(pipe->server, each->command,
		                      &(struct fuse_in_header){.pid = each->daemon_bit}))
			return each->command;
		else
			link = &each->next;
	}
	stop_relay(pipe);
	return NULL;
}

static void prevent_reruns(const struct local_pipe *pipe)
{
	char path[PATH_MAX];
	for (const struct pipe_client *each = pipe->clients; each != NULL; each = each->next) {
		struct journal *journal = each->command->journal;
		if (!is_journal_recording(journal))
			continue;
		pthread_mutex_lock(&journal->lock);
		set_obstacle(journal, "it has used the named pipe %s", find_pipe_path(pipe, path));
		pthread_mutex_unlock(&journal->lock);
	}
}

void run_pipe_unless_fenced(struct local_pipe *pipe)
{
	struct command *command = begin_pipe_change(pipe);
	if (command == NULL)
		return;
	run_local_pipe(pipe);
	if (pipe->has_had_writer || pipe->writer >= 0)
		prevent_reruns(pipe);
	end_change(pipe->server, command);
}

void send_pipe_opened(struct server *server, struct pipe_message request, int error)
{
	request.type = PIPE_OPENED;
	request.value = (uint32_t)error;
	send_after_local_changes(server, MESSAGE_PIPE, &request, sizeof request, "", 0);
}

/* A new remote reader would miss what the relay has moved to the caller's pipe. */
static bool refuse_second_reader(struct local_pipe *pipe, const struct pipe_message *message)
{
	char path[PATH_MAX];
	if (!(message->value & ~pipe->usage & PIPE_READS) || pipe->writer < 0 ||
	    !(pipe->has_peer || count_unread_bytes(pipe->writer) > 0))
		return false;
	/* The kernel repeats a failed lookup. */
	if (pipe->refused_thread == message->thread)
		return true;
	pipe->refused_thread = message->thread;
	struct command *command = acquire_command(pipe->server, message->command & ~DAEMON_BIT);
	notify_command(command,
	               "cannot read the named pipe %s, because this node is sending its data to a reader on "
	               "another; start the reader before the writer",
	               find_pipe_path(pipe, path));
	release_command(command);
	return true;
}

static int open_for_node(struct local_pipe *pipe, const struct pipe_request *request)
{
	uint32_t usage = request->message.value, previous = pipe->usage;
	if (refuse_second_reader(pipe, &request->message))
		return EBUSY;
	if (!pipe->is_fenced)
		add_client(pipe, request->message.command);
	pipe->permitted = request->permitted | (previous & PIPE_BOTH_ENDS);
	pipe->usage |= usage & PIPE_BOTH_ENDS;
	pipe->is_persistent |= usage & PIPE_READS && usage & PIPE_NONBLOCKING;
	/* Such an open must find its peer at once. For others, the peer should follow all invalidations. */
	if (usage & PIPE_NONBLOCKING)
		run_pipe_unless_fenced(pipe);
	if (usage != (PIPE_WRITES | PIPE_NONBLOCKING) || previous & PIPE_READS || pipe->has_peer)
		return 0;
	pipe->usage = previous;
	return ENXIO;
}

static void acknowledge_records(struct local_pipe *pipe, size_t length)
{
	if (length > buffer_length(&pipe->sent) || !are_valid_records(buffer_front(&pipe->sent), length)) {
		stop_relay(pipe);
		return;
	}
	buffer_consume(&pipe->sent, length);
	pipe->window.acknowledged += length;
}

static void close_for_node(struct local_pipe *pipe, const struct pipe_request *request)
{
	pipe->is_closing = true;
	pipe->linger_ms = request->message.value != 0 ? now_ms() + LINGER_MS : 0;
	struct command *command = begin_pipe_change(pipe);
	if (command == NULL)
		return;
	return_leftovers(pipe, request->records, request->length);
	run_local_pipe(pipe);
	end_change(pipe->server, command);
}

void handle_pipe_request(struct local_pipe *pipe, const struct pipe_request *request)
{
	const struct pipe_message *message = &request->message;
	pipe->check_ms = 0;
	switch (message->type) {
	case PIPE_OPEN:
		send_pipe_opened(pipe->server, *message, open_for_node(pipe, request));
		break;
	case PIPE_USAGE:
		/* Only PIPE_OPEN adds an end. */
		pipe->usage = message->value & (pipe->usage | PIPE_HAS_OWN_DATA);
		break;
	case PIPE_RESUME:
		pipe->is_paused = false;
		pipe->is_persistent = true;
		break;
	case PIPE_DATA:
		if (pipe->writer < 0 || buffer_length(&pipe->received) > PIPE_WINDOW_MAX)
			stop_relay(pipe);
		else
			buffer_append(&pipe->received, request->records, request->length);
		break;
	case PIPE_ACK:
		acknowledge_records(pipe, message->value);
		break;
	case PIPE_CLOSE:
		close_for_node(pipe, request);
		break;
	default:
		stop_relay(pipe);
	}
}

void free_local_pipe(struct local_pipe *pipe)
{
	while (pipe->clients != NULL)
		remove_client(&pipe->clients);
	close_descriptor(&pipe->fifo);
	buffer_free(&pipe->received);
	buffer_free(&pipe->sent);
	free(pipe);
}
