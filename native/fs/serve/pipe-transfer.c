/*
 * Opens the end of the caller's pipe that remote processes have open, and moves data through it. A relay never
 * holds both ends, because it could not tell itself from a peer.
 */
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "pipes.h"

enum { STUCK_NOTICE_MS = 3000 };

int open_local_end(const struct local_pipe *pipe, int access_mode)
{
	if (!(pipe->permitted & (access_mode == O_RDONLY ? PIPE_READS : PIPE_WRITES)))
		return -1;
	return open(proc_fd_path(&(struct inode){.descriptor = pipe->fifo}).text,
	            access_mode | O_NONBLOCK | O_CLOEXEC);
}

const char *find_pipe_path(const struct local_pipe *pipe, char *path)
{
	inode_path(&(struct inode){.descriptor = pipe->fifo}, path);
	return path;
}

void send_pipe_event(const struct local_pipe *pipe, enum pipe_message_type type, uint32_t value)
{
	struct pipe_message message = {.relay = pipe->id, .type = type, .value = value};
	send_after_local_changes(pipe->server, MESSAGE_PIPE, &message, sizeof message, "", 0);
}

/*
 * Most readers close the pipe at end of file. The next writer must not find it open during that round trip, or
 * its data would be discarded.
 */
static void pause_at_end_of_file(struct local_pipe *pipe)
{
	/* A new descriptor reports POLLHUP only after the next writer. */
	int next = pipe->is_persistent || pipe->usage & PIPE_WRITES ? open_local_end(pipe, O_RDONLY) : -1;
	close(pipe->reader);
	pipe->reader = next;
	pipe->is_paused = true;
}

static void read_for_node(struct local_pipe *pipe)
{
	size_t start = buffer_length(&pipe->sent);
	bool has_hung_up = has_pipe_event(pipe->reader, POLLHUP);
	bool is_open = read_records(pipe->reader, &pipe->sent, get_pipe_credit(&pipe->window));
	size_t length = buffer_length(&pipe->sent) - start;
	if (!pipe->has_peer && !is_open && !has_hung_up && length == 0)
		return;
	if (!is_open)
		pause_at_end_of_file(pipe);
	if (!pipe->has_peer)
		send_pipe_event(pipe, PIPE_WRITER, 0);
	struct pipe_message data = {.relay = pipe->id, .type = PIPE_DATA};
	if (length > 0)
		send_after_local_changes(pipe->server, MESSAGE_PIPE, &data, sizeof data,
		                         buffer_front(&pipe->sent) + start, length);
	if (!is_open)
		send_pipe_event(pipe, PIPE_NO_WRITER, 0);
	pipe->window.sent += length;
	pipe->has_peer = is_open;
	pipe->has_had_writer = true;
}

static void write_for_node(struct local_pipe *pipe)
{
	size_t before = buffer_length(&pipe->received);
	write_records(pipe->writer, &pipe->received);
	size_t rest = buffer_length(&pipe->received);
	bool has_reader = !has_pipe_event(pipe->writer, POLLERR);
	if (pipe->is_closing) {
		bool is_empty = rest == 0 && count_unread_bytes(pipe->writer) == 0;
		if (has_reader ? rest == 0 : is_empty || pipe->linger_ms <= now_ms())
			close_descriptor(&pipe->writer);
		return;
	}
	if (rest < before)
		send_pipe_event(pipe, PIPE_ACK, (uint32_t)(before - rest));
	if (has_reader != pipe->has_peer)
		send_pipe_event(pipe, has_reader ? PIPE_READER : PIPE_NO_READER,
		                count_unread_bytes(pipe->writer) > 0);
	pipe->has_peer = has_reader;
}

/* Closing the read end even briefly could fail a writer, so a pipe that has had one needs a reason. */
static bool should_look_for_reader(const struct local_pipe *pipe)
{
	bool expects_writer =
		pipe->usage & PIPE_READS && pipe->has_had_writer && !(pipe->usage & PIPE_HAS_OWN_DATA);
	return pipe->usage & PIPE_WRITES && !expects_writer && !has_predecessor(pipe);
}

/* If remote processes have both ends open, a writer takes precedence. */
static void look_for_peer(struct local_pipe *pipe)
{
	bool should_write = should_look_for_reader(pipe);
	if (pipe->usage & PIPE_READS && pipe->reader < 0)
		pipe->reader = open_local_end(pipe, O_RDONLY);
	if (pipe->reader >= 0)
		read_for_node(pipe);
	if (pipe->has_peer || pipe->is_paused || !should_write)
		return;
	close_descriptor(&pipe->reader);
	pipe->writer = open_local_end(pipe, O_WRONLY);
	/* The reader counts even if it has left again, because it completes a blocking open. */
	pipe->has_peer = pipe->writer >= 0;
	if (pipe->has_peer)
		send_pipe_event(pipe, PIPE_READER, 0);
	else if (pipe->usage & PIPE_READS)
		pipe->reader = open_local_end(pipe, O_RDONLY);
}

static void report_stuck_data(struct local_pipe *pipe)
{
	char path[PATH_MAX];
	if (pipe->notice_ms == NEVER)
		return;
	if (!(pipe->usage & PIPE_HAS_OWN_DATA && pipe->reader >= 0 && pipe->has_peer)) {
		pipe->notice_ms = 0;
	} else if (pipe->notice_ms == 0) {
		pipe->notice_ms = now_ms() + STUCK_NOTICE_MS;
	} else if (pipe->notice_ms <= now_ms()) {
		pipe->notice_ms = NEVER;
		notify_command(
			pipe->clients->command,
			"data in the named pipe %s stays on the remote node while that "
			"node has the pipe open for reading; to send it, open the pipe for writing only",
			find_pipe_path(pipe, path));
	}
}

void run_local_pipe(struct local_pipe *pipe)
{
	if (pipe->writer >= 0)
		write_for_node(pipe);
	else if (pipe->is_closing || pipe->is_paused)
		return;
	else if (pipe->has_peer)
		read_for_node(pipe);
	else
		look_for_peer(pipe);
	report_stuck_data(pipe);
}

struct pollfd watch_local_pipe(const struct local_pipe *pipe)
{
	if (pipe->writer >= 0)
		return (struct pollfd){pipe->has_peer ? pipe->writer : -1,
		                       buffer_length(&pipe->received) > 0 ? POLLOUT : 0, 0};
	return (struct pollfd){!pipe->is_paused && get_pipe_credit(&pipe->window) > 0 ? pipe->reader : -1,
	                       POLLIN, 0};
}
