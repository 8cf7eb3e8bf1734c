/* Moves stream data between descriptors and DATA frames. */
#include "stream.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "descriptors.h"

enum {
	/*
	 * An upper bound on the output that the kernel buffers for a terminal, which is 64 KiB plus one line.
	 */
	TERMINAL_BYTES_MAX = 128 * 1024,
	/* The result of read_packet if the terminal delivered only a status byte and no output. */
	STATUS_ONLY = -2,
	/* How much a stream must carry before it gets a larger pipe, because pipe memory is limited per user. */
	BULK_BYTES = 4 * STREAM_WINDOW_BYTES,
};

/* The payload of DATA, which begins with the stream number. */
static uint8_t payload[1 + DATA_BYTES_MAX];

void source_init(struct source *source, int descriptor, uint32_t job, uint8_t stream)
{
	*source = (struct source){
		.descriptor = descriptor,
		.job = job,
		.stream = stream,
		.credit_bytes = STREAM_WINDOW_BYTES,
	};
}

bool source_should_poll(const struct source *source)
{
	return source->descriptor >= 0 && source->credit_bytes > 0;
}

/*
 * Returns whether to read the source even if poll(2) reports nothing. For the terminal of a command that has exited,
 * only an empty read shows that all output was read. And source_spool may have consumed the event.
 */
static bool needs_read_without_event(const struct source *source)
{
	return (source->is_reading_final_bytes && source->is_terminal) || spool_length(&source->spool) > 0 ||
	       source->has_new_modes;
}

int source_watch(const struct source *source, struct watch_list *list)
{
	if (!source_should_poll(source))
		return -1;
	if (needs_read_without_event(source))
		list->wait_ms = 0;
	return watch_add(list, source->descriptor, POLLIN);
}

bool source_is_ready(const struct source *source, const struct watch_list *list, int index)
{
	return index >= 0 && (watch_is_ready(list, index) || needs_read_without_event(source));
}

static void source_finish(struct source *source, struct link *link)
{
	if (source->eof_char == 0 && !source->is_output)
		link_send_byte(link, source->job, FRAME_EOF, source->stream);
	else if (source->eof_char != 0) {
		/*
		 * In the middle of a line, the EOF character only flushes the line, so a second one is needed
		 * to end the input.
		 */
		const uint8_t ending[] = {source->stream, source->eof_char, source->eof_char};
		link_send(link, source->job, FRAME_DATA, ending, source->is_mid_line ? 3 : 2);
	}
	source_close(source);
}

static ssize_t read_some(const struct source *source, uint8_t *bytes, size_t length)
{
	if (source->is_shared_file)
		return pread(source->descriptor, bytes, length, source->file_offset);
	if (source->kind == DESCRIPTOR_SOCKET)
		return recv(source->descriptor, bytes, length, MSG_DONTWAIT);
	return read(source->descriptor, bytes, length);
}

/*
 * Reads from a terminal in packet mode, in which every read starts with a status byte. That byte lands in
 * bytes[-1], which source_read later overwrites with the stream number. A status change arrives in its own
 * packet, before any output that was printed after the change. See TIOCPKT in ioctl_tty(2).
 */
static ssize_t read_packet(struct source *source, uint8_t *bytes, size_t length)
{
	ssize_t count = read(source->descriptor, bytes - 1, length + 1);
	if (count <= 0)
		return count;
	source->has_new_modes = source->has_new_modes || (bytes[-1] & TIOCPKT_IOCTL) != 0;
	return count > 1 ? count - 1 : STATUS_ONLY;
}

/* Reads the descriptor. `bytes` must have a spare byte before it. */
static ssize_t read_descriptor(struct source *source, uint8_t *bytes, size_t length)
{
	return source->is_packet_mode ? read_packet(source, bytes, length) : read_some(source, bytes, length);
}

/* Reads the spool, and releases its file once it is empty. A failure looks like the end of the stream. */
static ssize_t read_spool(struct source *source, uint8_t *bytes, size_t length)
{
	ssize_t count = spool_read(&source->spool, bytes, length);
	source->has_lost_spool = count < 0;
	if (spool_length(&source->spool) == 0)
		spool_free(&source->spool);
	return MAX(count, 0);
}

/* Lets the pipe of a bulk stream hold a full frame, which saves wake-ups. Other descriptors are unaffected. */
static void grow_bulk_pipe(int descriptor, uint64_t earlier_bytes, size_t length)
{
	if (earlier_bytes < BULK_BYTES && earlier_bytes + length >= BULK_BYTES &&
	    fcntl(descriptor, F_GETPIPE_SZ) < DATA_BYTES_MAX)
		fcntl(descriptor, F_SETPIPE_SZ, DATA_BYTES_MAX);
}

void source_read(struct source *source, struct link *link)
{
	size_t wanted = MIN(DATA_BYTES_MAX, source->credit_bytes);
	if (source->is_reading_final_bytes)
		wanted = MIN(wanted, source->remaining_bytes);
	uint8_t *bytes = payload + 1;
	ssize_t length = spool_length(&source->spool) > 0 ? read_spool(source, bytes, wanted)
	                                                  : read_descriptor(source, bytes, wanted);
	if (length == STATUS_ONLY)
		return;
	if (length > 0) {
		send_write_barrier(&source->write_barrier, link, source->job);
		source->is_mid_line = bytes[length - 1] != '\n';
		payload[0] = source->stream;
		link_send(link, source->job, FRAME_DATA, payload, 1 + (size_t)length);
		source->credit_bytes -= (size_t)length;
		grow_bulk_pipe(source->descriptor, source->sent_bytes, (size_t)length);
		source->sent_bytes += (size_t)length;
		source->file_offset += length;
		source->remaining_bytes -= source->is_reading_final_bytes ? (size_t)length : 0;
	} else if (length == 0 || (errno != EAGAIN && errno != EINTR)) {
		/* Reading a terminal fails with EIO once no process has it open. */
		source->error = length < 0 && !source->is_terminal ? errno : 0;
		source_finish(source, link);
	} else if (source->is_reading_final_bytes && errno == EAGAIN) {
		source->remaining_bytes = 0;
	}
	if (source->is_reading_final_bytes && source->remaining_bytes == 0)
		source_close(source);
}

bool source_has_writer(const struct source *source)
{
	return source->descriptor >= 0 && !source->has_spooled_all && !source->is_reading_final_bytes;
}

void source_spool(struct source *source)
{
	ssize_t length = read_descriptor(source, payload + 1, DATA_BYTES_MAX);
	if (length > 0)
		spool_append(&source->spool, payload + 1, (size_t)length);
	/* source_read finds the same end once it has sent the spool. */
	source->has_spooled_all = length == 0 || (length == -1 && errno != EAGAIN && errno != EINTR);
}

size_t source_count_buffered(const struct source *source)
{
	int available = 0;
	/*
	 * A terminal cannot report how much output it holds, because some is still in transit inside the
	 * kernel. Reading or polling the terminal makes the kernel deliver that output, so a read that returns
	 * nothing has reached the end.
	 */
	bool is_known = !source->is_terminal && ioctl(source->descriptor, FIONREAD, &available) == 0;
	return spool_length(&source->spool) + (is_known ? (size_t)available : TERMINAL_BYTES_MAX);
}

void source_limit_to_buffered(struct source *source)
{
	if (source->descriptor < 0)
		return;
	source->is_reading_final_bytes = true;
	source->remaining_bytes = source_count_buffered(source);
	if (source->remaining_bytes == 0)
		source_close(source);
}

void source_close(struct source *source)
{
	if (source->is_shared_file)
		source->descriptor = -1;
	close_descriptor(&source->descriptor);
	spool_free(&source->spool);
}

void sink_init(struct sink *sink, int descriptor, uint32_t job, uint8_t stream)
{
	*sink = (struct sink){.descriptor = descriptor, .job = job, .stream = stream};
}

int sink_watch(const struct sink *sink, struct watch_list *list)
{
	if (sink->descriptor < 0 || buffer_length(&sink->pending) == 0)
		return -1;
	return watch_add(list, sink->descriptor, POLLOUT);
}

void sink_mark_broken(struct sink *sink, struct link *link, int error)
{
	sink_close(sink);
	if (!sink->is_broken && !sink->is_silent)
		link_send_byte(link, sink->job, FRAME_BROKEN, sink->stream);
	sink->is_broken = true;
	sink->error = error;
}

static ssize_t write_once(const struct sink *sink, const uint8_t *bytes, size_t length)
{
	if (sink->kind == DESCRIPTOR_SOCKET)
		return send(sink->descriptor, bytes, length, MSG_DONTWAIT | MSG_NOSIGNAL);
	return write(sink->descriptor, bytes,
	             sink->kind == DESCRIPTOR_BLOCKING ? MIN(length, PIPE_BUF) : length);
}

/*
 * Writes as much as possible with one system call, and returns the number of bytes written. Sends the peer a
 * CREDIT frame for those bytes.
 */
static size_t write_some(struct sink *sink, struct link *link, const uint8_t *bytes, size_t length)
{
	ssize_t written = write_once(sink, bytes, length);
	if (written > 0) {
		grow_bulk_pipe(sink->descriptor, sink->written_bytes, (size_t)written);
		sink->written_bytes += (size_t)written;
		if (!sink->is_silent)
			link_send_credit(link, sink->job, sink->stream, (size_t)written);
		return (size_t)written;
	}
	if (written < 0 && errno != EAGAIN && errno != EINTR)
		sink_mark_broken(sink, link, errno);
	return 0;
}

bool sink_handle_data(struct sink *sink, struct link *link, const uint8_t *bytes, size_t length)
{
	size_t written = 0;
	if (sink->has_eof || length == 0)
		return true;
	if (sink->descriptor < 0) {
		sink_mark_broken(sink, link, sink->error);
		return true;
	}
	if (buffer_length(&sink->pending) == 0 && sink->kind != DESCRIPTOR_BLOCKING)
		written = write_some(sink, link, bytes, length);
	size_t rest = length - written;
	if (sink->descriptor < 0 || rest == 0)
		return true;
	if (buffer_length(&sink->pending) + rest > STREAM_WINDOW_BYTES)
		return false;
	buffer_append(&sink->pending, bytes + written, rest);
	return true;
}

void sink_handle_eof(struct sink *sink)
{
	/* On a terminal, the client signals the end of input with the EOF character instead. */
	if (sink->is_terminal)
		return;
	sink->has_eof = true;
	if (buffer_length(&sink->pending) == 0)
		sink_close(sink);
}

void sink_write(struct sink *sink, struct link *link)
{
	size_t written = write_some(sink, link, buffer_front(&sink->pending), buffer_length(&sink->pending));
	if (sink->descriptor < 0)
		return;
	buffer_consume(&sink->pending, written);
	if (sink->has_eof && buffer_length(&sink->pending) == 0)
		sink_close(sink);
}

void sink_close(struct sink *sink)
{
	close_descriptor(&sink->descriptor);
	buffer_free(&sink->pending);
}
