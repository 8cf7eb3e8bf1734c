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
			.stream = (uint8_t)(FIRST_INHERITED_STREAM + i),
			.is_reading = (entry->directions & INHERITED_INPUT) != 0,
		};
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

/* Returns whether a pipe that has no writers holds just `length` bytes. */
static bool is_last_batch(const struct input_file *file, short events, ssize_t length)
{
	int available;
	return S_ISFIFO(file->status.st_mode) && (events & POLLHUP) &&
	       ioctl(file->descriptor, FIONREAD, &available) == 0 && available == length;
}

static void send_batch(struct relayed_descriptor *self, short events, struct link *link)
{
	/* The command may never read this descriptor. */
	enum { FIRST_BATCH_BYTES = 64 * 1024 };
	static uint8_t batch[1 + STREAM_WINDOW_BYTES];
	const struct input_file *file = &self->entry->file;
	size_t wanted = self->is_used ? STREAM_WINDOW_BYTES : FIRST_BATCH_BYTES;
	ssize_t length = peek_input(file, batch + 1, wanted);
	if (length < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	/* A leaked connection that the command ignores may well be reset. */
	if (length < 0 && (self->is_used || !S_ISSOCK(file->status.st_mode)))
		fail(self, strerror(errno));
	for (ssize_t at = 0; at < length; at += DATA_BYTES_MAX) {
		size_t count = (size_t)MIN(length - at, DATA_BYTES_MAX);
		buffer_append(&self->unread, batch + at + 1, count);
		batch[at] = self->stream;
		link_send(link, CLIENT_JOB, FRAME_DATA, batch + at, 1 + count);
	}
	self->is_reading = length > 0 && !is_last_batch(file, events, length);
	if (!self->is_reading)
		link_send_byte(link, CLIENT_JOB, FRAME_EOF, self->stream);
	else if (self->is_used)
		grow_pipe(file->descriptor, (size_t)length);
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

static bool consume(const struct descriptor_relay *relay, struct relayed_descriptor *self, size_t length)
{
	const struct input_file *file = &self->entry->file;
	if (length == 0 || length > buffer_length(&self->unread))
		return length == 0;
	/* A token that another process has taken and returned looks untouched. */
	if (!self->is_used && !relay->options->is_quiet && holds_write_end(relay, &file->status))
		print_diagnostic(
			"descriptor %d: other readers of this pipe can get the same data; if it is a semaphore, take the token before you call dsh",
			file->descriptor);
	if (!consume_input(file, buffer_front(&self->unread), length))
		fail(self, concurrent_use);
	buffer_consume(&self->unread, length);
	self->is_used = true;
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

void descriptor_relay_watch(struct descriptor_relay *relay, struct watch_list *list, const struct link *link)
{
	for (size_t i = 0; i < relay->count; i += 1) {
		struct relayed_descriptor *self = &relay->list[i];
		const struct input_file *file = &self->entry->file;
		bool wants_input = self->is_reading && !self->should_close &&
		                   buffer_length(&self->unread) == 0 && !link_is_congested(link);
		self->input_watch_index = wants_input ? watch_add(list, file->descriptor, POLLIN) : -1;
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
			send_batch(self, list->entries[self->input_watch_index].revents, link);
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
