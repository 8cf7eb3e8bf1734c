/*
 * Stands in for the peer at the node's pipe, and moves data. The kernel reports no close of a FIFO, so without a peer,
 * the relay "probes" for an end by briefly opening the opposite one.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>

#include "clock.h"
#include "descriptors.h"
#include "pipe-relay.h"

/* A reader that has not closed the pipe this long after end of file is taken to wait for the next writer. */
enum { RESUME_DELAY_MS = 50 };

static int open_end(const struct relay *relay, int access_mode)
{
	char path[32];
	snprintf(path, sizeof path, "thread-self/fd/%d", relay->fifo);
	relay->thread->fs->pipes.current_entry = &relay->entry;
	return openat(relay->thread->fs->proc, path, access_mode | O_NONBLOCK | O_CLOEXEC);
}

static void send_event(const struct relay *relay, enum pipe_message_type type, size_t value)
{
	send_relay_message(relay, (struct pipe_message){.type = type, .value = (uint32_t)value}, NULL);
}

static void set_usage(struct relay *relay, uint32_t flag, bool is_set)
{
	relay->usage = is_set ? relay->usage | flag : relay->usage & ~flag;
}

static void probe_for_readers(struct relay *relay)
{
	/* For an early reader, a writer that comes and goes would mean end of file. */
	if (relay->early_reader != 0)
		relay->early_reader =
			find_file_holder(relay->thread->fs->proc, relay->fifo, relay->early_reader);
	if (relay->early_reader != 0)
		return;
	int writer = open_end(relay, O_WRONLY);
	set_usage(relay, PIPE_READS, writer >= 0 || errno != ENXIO);
	close_descriptor(&writer);
}

static void probe_for_writers(struct relay *relay)
{
	/* A new reader gets POLLHUP only once it has seen a writer. */
	int reader = open_end(relay, O_RDONLY), writer = open_end(relay, O_WRONLY);
	close_descriptor(&writer);
	set_usage(relay, PIPE_WRITES, !has_pipe_event(reader, POLLHUP));
	set_usage(relay, PIPE_HAS_OWN_DATA, relay->has_received && count_unread_bytes(reader) > 0);
	close_descriptor(&reader);
	relay->early_reader = 0;
}

/* A probe would complete the blocking open of the opposite end. */
static void probe_ends(struct relay *relay)
{
	uint32_t opening = get_opening_ends(relay, false);
	if (relay->usage & PIPE_WRITES && opening == 0)
		probe_for_writers(relay);
	if (relay->usage & ~opening & PIPE_READS)
		probe_for_readers(relay);
}

static void wait_for_peer(struct relay *relay)
{
	probe_ends(relay);
	uint32_t opening = get_opening_ends(relay, true);
	if (((relay->usage | opening) & PIPE_BOTH_ENDS) == 0) {
		close_relay(relay, NULL);
	} else if (relay->resume_ms != 0 && (relay->resume_ms <= now_ms() || opening != 0)) {
		relay->resume_ms = 0;
		relay->has_resumed = true;
		send_event(relay, PIPE_RESUME, 0);
	}
}

static void deliver_records(struct relay *relay)
{
	size_t before = buffer_length(&relay->received);
	/* A pipe takes neither a writer nor data until its reader has arrived, which may then read without waiting. */
	if (!(get_opening_ends(relay, true) & PIPE_READS))
		close_descriptor(&relay->reader);
	else if (relay->reader < 0)
		relay->reader = open_end(relay, O_RDONLY);
	if (relay->writer < 0)
		relay->writer = open_end(relay, O_WRONLY);
	size_t unread = count_unread_bytes(relay->writer);
	set_usage(relay, PIPE_HAS_OWN_DATA, unread > relay->delivered_bytes);
	relay->delivered_bytes =
		MIN(relay->delivered_bytes, unread) + write_records(relay->writer, &relay->received);
	if (buffer_length(&relay->received) < before)
		send_event(relay, PIPE_ACK, before - buffer_length(&relay->received));
	relay->early_reader = 0;
}

static void close_with_leftovers(struct relay *relay)
{
	struct buffer leftovers = {0};
	if (count_unread_bytes(relay->writer) > 0 && (relay->reader = open_end(relay, O_RDONLY)) >= 0)
		read_records(relay->reader, &leftovers, PIPE_CAPACITY_MAX + PIPE_BUF);
	close_descriptor(&relay->reader);
	close_descriptor(&relay->writer);
	set_usage(relay, PIPE_READS, false);
	probe_ends(relay);
	close_relay(relay, &leftovers);
}

static void receive_from_peer(struct relay *relay)
{
	deliver_records(relay);
	if (get_opening_ends(relay, true) & PIPE_READS)
		return;
	if (relay->writer < 0 || has_pipe_event(relay->writer, POLLERR)) {
		close_with_leftovers(relay);
	} else if (relay->state == RELAY_RECEIVED && relay->delivered_bytes == 0 &&
	           buffer_length(&relay->received) == 0) {
		/* Until now, the write end has kept the data from being discarded with the last reader. */
		close_descriptor(&relay->writer);
		relay->state = RELAY_WAITING;
		relay->resume_ms =
			now_ms() + (relay->usage & PIPE_WRITES || relay->has_resumed ? 0 : RESUME_DELAY_MS);
	}
}

static void send_to_peer(struct relay *relay)
{
	struct buffer records = {0};
	if (relay->reader < 0)
		relay->reader = open_end(relay, O_RDONLY);
	bool is_open = read_records(relay->reader, &records, get_pipe_credit(&relay->window));
	relay->window.sent += buffer_length(&records);
	if (buffer_length(&records) > 0)
		send_relay_message(relay, (struct pipe_message){.type = PIPE_DATA}, &records);
	if (is_open || get_opening_ends(relay, true) & PIPE_WRITES)
		return;
	close_descriptor(&relay->reader);
	set_usage(relay, PIPE_WRITES, false);
	probe_ends(relay);
	close_relay(relay, NULL);
}

/* The relay lasts while it has a writer, because the next reader must get the data that is under way. */
static void wait_for_next_reader(struct relay *relay)
{
	/* An open that the peer has completed must not miss it. */
	if (!(get_opening_ends(relay, false) & PIPE_WRITES))
		close_descriptor(&relay->reader);
	if (relay->reader >= 0)
		return;
	probe_ends(relay);
	uint32_t ends = relay->usage | get_opening_ends(relay, true);
	bool is_empty = !relay->has_stranded_data && relay->window.sent == relay->window.acknowledged;
	/* For a reader that is already there, the successor fetches that data back. */
	if (!(ends & PIPE_WRITES) || relay->usage & PIPE_READS || (ends & PIPE_READS && is_empty))
		close_relay(relay, NULL);
}

void run_relay(struct relay *relay)
{
	if (relay->state == RELAY_WAITING)
		wait_for_peer(relay);
	else if (relay->state == RELAY_RECEIVING || relay->state == RELAY_RECEIVED)
		receive_from_peer(relay);
	else if (relay->state == RELAY_SENDING)
		send_to_peer(relay);
	else if (relay->state == RELAY_BROKEN)
		wait_for_next_reader(relay);
	uint32_t usage = relay->usage | get_opening_ends(relay, true);
	if (relay->state != RELAY_CLOSING && usage != relay->reported_usage)
		send_event(relay, PIPE_USAGE, relay->reported_usage = usage);
}

void handle_peer_message(struct relay *relay, const struct pipe_message *message, size_t length)
{
	switch (message->type) {
	case PIPE_WRITER:
		relay->state = RELAY_RECEIVING;
		relay->has_received = true;
		break;
	case PIPE_DATA:
		buffer_append(&relay->received, message + 1, length);
		break;
	case PIPE_NO_WRITER:
		relay->state = RELAY_RECEIVED;
		break;
	case PIPE_READER:
		relay->state = RELAY_SENDING;
		send_to_peer(relay);
		break;
	case PIPE_ACK:
		relay->window.acknowledged += message->value;
		break;
	case PIPE_NO_READER:
		relay->state = RELAY_BROKEN;
		relay->has_stranded_data = message->value != 0;
		break;
	default:
		break;
	}
}

struct pollfd watch_relay(const struct relay *relay)
{
	struct pollfd watched = {relay->writer, buffer_length(&relay->received) > 0 ? POLLOUT : 0, 0};
	if (relay->state == RELAY_SENDING && get_pipe_credit(&relay->window) > 0)
		watched = (struct pollfd){relay->reader, POLLIN, 0};
	/* The loop would spin until the opener arrives. */
	if (relay->openers != NULL && has_pipe_event(watched.fd, POLLERR | POLLHUP))
		watched.fd = -1;
	return watched;
}
