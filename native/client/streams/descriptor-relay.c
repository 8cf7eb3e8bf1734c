/*
 * Sends input in batches, consumes what the command has read, and writes its output. The node is untrusted, so
 * every frame is checked against what the descriptor table allows.
 */
#include "descriptor-relay.h"

#include <errno.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "descriptors.h"
#include "diagnostic.h"
#include "memory.h"
#include "peek.h"
#include "stdio-setup.h"

/*
 * How much the command must have read of standard input before dsh consumes more than that. Such a command is a
 * filter, which should not wait a round trip for each batch.
 */
enum { READ_AHEAD_THRESHOLD_BYTES = 64 * 1024 };

static const char concurrent_use[] =
	"another process used it at the same time, so data may be repeated; give each command its own descriptor";

void descriptor_relay_open(struct descriptor_relay *relay, const struct descriptor_table *table,
                           const struct options *options)
{
	*relay = (struct descriptor_relay){.count = table->count, .options = options};
	relay->list = table->count > 0 ? allocate(table->count, sizeof *relay->list) : NULL;
	for (size_t i = 0; i < table->count; i += 1) {
		const struct inherited_descriptor *entry = &table->entries[i];
		relay->list[i] = (struct relayed_descriptor){
			.entry = entry,
			.arrivals = -1,
			.stream = (uint8_t)(FIRST_INHERITED_STREAM + i),
			.is_peeking = (entry->directions & INHERITED_INPUT) != 0,
		};
		source_init(&relay->list[i].read_ahead, -1, CLIENT_JOB, relay->list[i].stream);
		sink_init(&relay->list[i].output, -1, CLIENT_JOB, relay->list[i].stream);
		/* Only the original may keep a pipe open. */
		if (entry->kind == INHERITED_DUPLICATE && !entry->file.is_present)
			close(entry->file.descriptor);
	}
}

static void fail(struct relayed_descriptor *self, const char *reason)
{
	if (!self->has_failed)
		print_diagnostic("descriptor %d: %s", self->entry->file.descriptor, reason);
	self->has_failed = true;
}

static bool is_standard_input(const struct relayed_descriptor *self)
{
	return self->entry->file.descriptor == STDIN_FILENO;
}

/* Returns whether a pipe or socket that has no writers holds just `length` bytes. */
static bool is_last_batch(const struct input_file *file, ssize_t length)
{
	int available;
	struct pollfd input = {.fd = file->descriptor, .events = POLLRDHUP};
	return poll(&input, 1, 0) > 0 && (input.revents & POLLERR) == 0 &&
	       ioctl(file->descriptor, FIONREAD, &available) == 0 && available == length;
}

/* Returns how much input may be sent but unread. The command may never read this descriptor. */
static size_t get_unread_bytes_max(const struct relayed_descriptor *self)
{
	enum { FIRST_BATCH_BYTES = 64 * 1024 };
	return self->is_used ? STREAM_WINDOW_BYTES : FIRST_BATCH_BYTES;
}

/* Sends the input that follows `unread`, without consuming it. */
static void send_batch(struct relayed_descriptor *self, struct link *link)
{
	static uint8_t batch[1 + STREAM_WINDOW_BYTES];
	const struct input_file *file = &self->entry->file;
	ssize_t sent = (ssize_t)buffer_length(&self->unread);
	ssize_t length = peek_input(file, batch + 1, get_unread_bytes_max(self));
	if (length < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	/* Another process has taken some of the input, which matters only if the command reads that too. */
	if (sent > 0 && (length < sent || memcmp(batch + 1, buffer_front(&self->unread), (size_t)sent) != 0))
		return;
	/* A leaked connection that the command ignores may well be reset. */
	if (length < 0 && (self->is_used || is_standard_input(self) || !S_ISSOCK(file->status.st_mode)))
		fail(self, strerror(errno));
	for (ssize_t at = sent; at < length; at += DATA_BYTES_MAX) {
		size_t count = (size_t)MIN(length - at, DATA_BYTES_MAX);
		buffer_append(&self->unread, batch + at + 1, count);
		batch[at] = self->stream;
		link_send(link, CLIENT_JOB, FRAME_DATA, batch + at, 1 + count);
	}
	self->is_peeking = length > 0 && !is_last_batch(file, length);
	if (!self->is_peeking)
		link_send_byte(link, CLIENT_JOB, FRAME_EOF, self->stream);
	else if (self->is_used)
		grow_pipe(file->descriptor, (size_t)length);
}

static void send_input(struct relayed_descriptor *self, struct link *link)
{
	clear_arrivals(self->arrivals);
	if (self->is_reading_ahead)
		source_read(&self->read_ahead, link);
	else
		send_batch(self, link);
	if (self->read_ahead.error != 0)
		fail(self, strerror(self->read_ahead.error));
}

/* Returns whether the command can put data back into a pipe, as the users of a semaphore do. */
static bool holds_write_end(const struct descriptor_relay *relay, const struct stat *pipe)
{
	for (size_t i = 0; i < relay->count; i += 1) {
		const struct inherited_descriptor *each = relay->list[i].entry;
		if (each->directions & INHERITED_OUTPUT && each->file.status.st_ino == pipe->st_ino &&
		    each->file.status.st_dev == pipe->st_dev)
			return S_ISFIFO(pipe->st_mode);
	}
	return false;
}

/* Consumes the first `length` bytes of `unread`. */
static void consume_sent(struct relayed_descriptor *self, size_t length)
{
	if (!consume_input(&self->entry->file, buffer_front(&self->unread), length))
		fail(self, concurrent_use);
	buffer_consume(&self->unread, length);
	self->consumed_bytes += length;
}

static void start_read_ahead(struct relayed_descriptor *self)
{
	self->is_peeking = false;
	self->is_reading_ahead = true;
	self->read_ahead.descriptor = stdio_reopen(STDIN_FILENO, &self->read_ahead.kind);
	self->read_ahead.credit_bytes -= buffer_length(&self->unread);
	consume_sent(self, buffer_length(&self->unread));
}

static bool consume(const struct descriptor_relay *relay, struct relayed_descriptor *self, size_t length)
{
	const struct input_file *file = &self->entry->file;
	if (self->is_reading_ahead) {
		self->read_ahead.credit_bytes += length;
		return true;
	}
	if (length == 0 || length > buffer_length(&self->unread))
		return length == 0;
	/* A token that another process has taken and returned looks untouched. */
	if (!self->is_used && !relay->options->is_quiet && holds_write_end(relay, &file->status))
		print_diagnostic(
			"descriptor %d: other readers of this pipe can get the same data; if it is a semaphore, take the token before you call dsh",
			file->descriptor);
	consume_sent(self, length);
	self->is_used = true;
	if (is_standard_input(self) && self->is_peeking && self->consumed_bytes >= READ_AHEAD_THRESHOLD_BYTES)
		start_read_ahead(self);
	return true;
}

static bool write_output(struct relayed_descriptor *self, const struct frame *frame, struct link *link)
{
	struct sink *output = &self->output;
	int original = self->entry->file.descriptor;
	if ((self->entry->directions & INHERITED_OUTPUT) == 0)
		return false;
	if (output->descriptor < 0 && !output->is_broken) {
		output->descriptor = stdio_reopen(original, &output->kind);
		if (output->descriptor == original)
			output->descriptor = duplicate_above_stderr(original);
		output->error = output->descriptor < 0 ? errno : 0;
	}
	self->is_used = true;
	return sink_handle_data(output, link, frame->payload + 1, frame->length - 1);
}

/* Reports a write error, and carries out a shutdown or a close that has waited for the output. */
static void settle(struct relayed_descriptor *self)
{
	const struct input_file *file = &self->entry->file;
	if (self->output.error != 0 && self->output.error != EPIPE)
		fail(self, strerror(self->output.error));
	if (self->is_closed || buffer_length(&self->output.pending) > 0)
		return;
	if (self->should_shut_down)
		shutdown(file->descriptor, SHUT_WR);
	self->should_shut_down = false;
	/* A file stays open, because its locks must last until dsh exits. */
	if (self->should_close && self->entry->kind == INHERITED_STREAM) {
		sink_close(&self->output);
		source_close(&self->read_ahead);
		close_descriptor(&self->arrivals);
		if (is_standard_input(self))
			release_standard_descriptors(1 << STDIN_FILENO);
		else
			close(file->descriptor);
		self->is_closed = true;
	}
}

bool descriptor_relay_handle_frame(struct descriptor_relay *relay, const struct frame *frame,
                                   struct link *link)
{
	size_t index = (size_t)frame->payload[0] - FIRST_INHERITED_STREAM;
	if (index >= relay->count || relay->list[index].should_close)
		return true;
	struct relayed_descriptor *self = &relay->list[index];
	bool is_valid = true;
	if (frame->type == FRAME_DATA)
		is_valid = write_output(self, frame, link);
	else if (frame->type == FRAME_CREDIT)
		is_valid = consume(relay, self, decode_credit_frame(frame->payload).bytes);
	else if (frame->type == FRAME_EOF)
		self->should_shut_down = self->entry->kind == INHERITED_STREAM;
	/* Until the descriptor has been used, a retry may still need it. */
	else if (frame->type == FRAME_DESCRIPTOR_CLOSED)
		self->should_close = self->is_used || relay->options->retries == 0;
	settle(self);
	return is_valid;
}

/* Returns the descriptor that becomes readable when there is more input to send, or -1 if none is wanted. */
static int find_input_event(struct relayed_descriptor *self)
{
	int input = self->entry->file.descriptor;
	size_t unread_bytes = buffer_length(&self->unread);
	if (self->is_reading_ahead)
		return source_should_poll(&self->read_ahead) ? input : -1;
	if (!self->is_peeking || unread_bytes >= get_unread_bytes_max(self))
		return -1;
	/* The unread data keeps the input readable, but a protocol's next message should not wait a round trip. */
	if (unread_bytes > 0 && self->arrivals < 0)
		self->arrivals = watch_arrivals(input);
	return unread_bytes > 0 ? self->arrivals : input;
}

void descriptor_relay_watch(struct descriptor_relay *relay, struct watch_list *list, const struct link *link)
{
	for (size_t i = 0; i < relay->count; i += 1) {
		struct relayed_descriptor *self = &relay->list[i];
		const struct input_file *file = &self->entry->file;
		int event = self->should_close || link_is_congested(link) ? -1 : find_input_event(self);
		self->input_watch_index = event >= 0 ? watch_add(list, event, POLLIN) : -1;
		self->output_watch_index = sink_watch(&self->output, list);
		/* An idle pipe reports POLLERR when its last reader has gone. */
		if (self->output_watch_index < 0 && !self->should_close && !self->output.is_broken &&
		    self->entry->directions == INHERITED_OUTPUT && S_ISFIFO(file->status.st_mode))
			self->output_watch_index = watch_add(list, file->descriptor, 0);
	}
}

void descriptor_relay_handle_events(struct descriptor_relay *relay, const struct watch_list *list,
                                    struct link *link)
{
	for (size_t i = 0; i < relay->count; i += 1) {
		struct relayed_descriptor *self = &relay->list[i];
		if (watch_is_ready(list, self->input_watch_index))
			send_input(self, link);
		if (!watch_is_ready(list, self->output_watch_index))
			continue;
		if (buffer_length(&self->output.pending) > 0)
			sink_write(&self->output, link);
		else
			sink_mark_broken(&self->output, link, EPIPE);
		settle(self);
	}
}

void descriptor_relay_finish(struct descriptor_relay *relay)
{
	for (size_t i = 0; i < relay->count; i += 1) {
		relay->list[i].should_close = true;
		settle(&relay->list[i]);
	}
}

bool descriptor_relay_has_failed(const struct descriptor_relay *relay)
{
	for (size_t i = 0; i < relay->count; i += 1)
		if (relay->list[i].has_failed)
			return true;
	return false;
}
