/*
 * Puts the data that a relay has read ahead back into the caller's pipe, for its next reader. A pipe can only be
 * appended to, so its newer data is taken out first.
 */
#include <unistd.h>

#include "descriptors.h"
#include "pipes.h"

/* A writer that was blocked is taken to have finished after this long without new data. */
enum { WRITER_PAUSE_MS = 20 };

static void drain_pipe(int reader, struct buffer *records, int pause_ms)
{
	for (int round = 0; round < 64 && buffer_length(records) < PIPE_CAPACITY_MAX; round += 1)
		if (poll(&(struct pollfd){reader, POLLIN, 0}, 1, pause_ms) > 0)
			read_records(reader, records, PIPE_CAPACITY_MAX - buffer_length(records));
		else
			break;
}

/* Returns false if the records do not fit, or if another writer may have come between them. */
static bool refill_pipe(int writer, struct buffer *records)
{
	size_t written = write_records(writer, records);
	while (buffer_length(records) > 0 && fcntl(writer, F_GETPIPE_SZ) < PIPE_CAPACITY_MAX &&
	       fcntl(writer, F_SETPIPE_SZ, 2 * fcntl(writer, F_GETPIPE_SZ)) > 0)
		written += write_records(writer, records);
	return buffer_length(records) == 0 && count_unread_bytes(writer) <= written;
}

/* Returns false if the pipe has another reader, which will not get the right data. */
static bool prepend_records(struct local_pipe *pipe, int writer, struct buffer *records)
{
	bool is_full = !has_pipe_event(writer, POLLOUT);
	/* Without another reader, a blocked writer must get SIGPIPE instead of more room. */
	if (is_full)
		close_descriptor(&pipe->reader);
	if (has_pipe_event(writer, POLLERR))
		return true;
	if (pipe->reader < 0)
		pipe->reader = open_local_end(pipe, O_RDONLY);
	drain_pipe(pipe->reader, records, is_full ? WRITER_PAUSE_MS : 0);
	bool is_intact = refill_pipe(writer, records);
	close_descriptor(&pipe->reader);
	return is_intact || has_pipe_event(writer, POLLERR);
}

void return_leftovers(struct local_pipe *pipe, const uint8_t *records, size_t length)
{
	char path[PATH_MAX];
	struct buffer all = {0};
	buffer_append(&all, records, length);
	if (buffer_length(&pipe->sent) > 0)
		buffer_append(&all, buffer_front(&pipe->sent), buffer_length(&pipe->sent));
	int writer = buffer_length(&all) > 0 ? open_local_end(pipe, O_WRONLY) : -1;
	if (writer >= 0 && !prepend_records(pipe, writer, &all))
		fail_command(
			pipe->clients->command,
			"the next reader of the named pipe %s may get wrong data, because dsh "
			"has read ahead while it was being written; read it to the end, or on one node only",
			find_pipe_path(pipe, path));
	else if (buffer_length(&all) > 0 && !(pipe->permitted & PIPE_WRITES))
		notify_command(pipe->clients->command,
		               "data that dsh has read ahead from the named pipe %s is lost, "
		               "because the pipe is read-only; read it to the end, or locally",
		               find_pipe_path(pipe, path));
	close_descriptor(&pipe->reader);
	close_descriptor(&writer);
	buffer_free(&all);
}
