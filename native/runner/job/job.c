/* Relays a running job's streams and signals, handles its supervisor's messages, and sends its final frame. */
#include "job.h"

#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "clock.h"
#include "descendants.h"
#include "descriptors.h"
#include "command/supervisor-socket.h"
#include "command/endpoints.h"
#include "late-output.h"
#include "lease.h"
#include "process-tree.h"
#include "started-frame.h"

enum { ABANDON_GRACE_MS = 1000 };

static void send_to_supervisor(const struct job *job, enum supervisor_message_type type, int value,
                               pid_t target)
{
	struct supervisor_message message = {.type = (int32_t)type, .value = value, .target = target};
	if (job->supervisor.socket < 0)
		return;
	/*
	 * If the message cannot be sent, shut down the socket, which makes the supervisor kill all of the job's
	 * processes at once. The exception is MESSAGE_SIGNAL: an undelivered signal does not justify killing
	 * the job, so it is simply dropped.
	 */
	if (!supervisor_socket_send(job->supervisor.socket, &message) && type != MESSAGE_SIGNAL)
		shutdown(job->supervisor.socket, SHUT_WR);
}

size_t job_count_outputs(const struct job *job)
{
	return STREAM_COUNT + job->inherited_count;
}

struct source *job_get_output(struct job *job, size_t index)
{
	return index < STREAM_COUNT ? &job->outputs[index] : &job->inherited[index - STREAM_COUNT].output;
}

static void close_streams(struct job *job)
{
	sink_close(&job->input);
	close_descriptor(&job->input_reader);
	inherited_streams_close(job);
	sink_close(&job->keyboard.keystroke_sink);
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		source_close(&job->outputs[stream]);
}

void job_close(struct job *job)
{
	close_streams(job);
	for (int stream = 0; job->outcome.is_known && stream < STREAM_COUNT; stream += 1)
		late_output_discard(&job->late_outputs[stream]);
	output_order_close(job);
	close_descriptor(&job->terminal);
	job->is_finished = true;
}

static void send_lost(const struct job *job, struct link *link)
{
	uint8_t payload[LOST_FRAME_BYTES + MESSAGE_BYTES_MAX];
	encode_lost_frame(payload, (struct lost_frame){(uint32_t)job->command_pid});
	char *text = (char *)payload + LOST_FRAME_BYTES;
	const char *cause = job->loss_cause != NULL ? job->loss_cause : "the command's supervisor was killed";
	int length = job->command_pid > 0
	                     ? snprintf(text, MESSAGE_BYTES_MAX, "%s, so process %d was terminated", cause,
	                                job->command_pid)
	                     : snprintf(text, MESSAGE_BYTES_MAX, "%s; the command may have run", cause);
	link_send(link, job->number, FRAME_LOST, payload, LOST_FRAME_BYTES + (size_t)length);
}

static void send_final_frame(struct job *job, struct link *link)
{
	const struct job_outcome *outcome = &job->outcome;
	spooling_report(job, link);
	if (outcome->type == FRAME_LOST || job->loss_cause != NULL)
		send_lost(job, link);
	else if (outcome->type == FRAME_TIMED_OUT)
		link_send(link, job->number, FRAME_TIMED_OUT, NULL, 0);
	else
		link_send_byte(link, job->number, outcome->type, outcome->value);
	job_close(job);
}

/* Returns whether any of the first `count` outputs is open. */
static bool has_open_output(struct job *job, size_t count)
{
	for (size_t i = 0; i < count; i += 1)
		if (job_get_output(job, i)->descriptor >= 0)
			return true;
	return false;
}

/*
 * Sends the final frame once the outcome is known and all output has been relayed. An abandoned job finishes as
 * soon as its supervisor exits, because the client no longer reads the output or grants flow control credit for
 * it.
 */
static void finish_if_complete(struct job *job, struct link *link)
{
	if (job->is_finished || !job->outcome.is_known)
		return;
	if (job->is_abandoned ? job->supervisor.socket < 0 : !has_open_output(job, job_count_outputs(job)))
		send_final_frame(job, link);
}

/* Returns true if some output is waiting for flow control credit, which also delays the final frame. */
static bool is_waiting_for_credit(struct job *job)
{
	for (size_t i = 0; i < job_count_outputs(job); i += 1) {
		const struct source *output = job_get_output(job, i);
		if (output->descriptor >= 0 && output->is_reading_final_bytes &&
		    output->credit_bytes < output->remaining_bytes)
			return true;
	}
	return false;
}

/* Tells the client how far the command has read a regular file that it got through a pipe. */
static void send_piped_input_offset(struct job *job, struct link *link)
{
	uint8_t payload[INPUT_OFFSET_FRAME_BYTES];
	int unread_bytes;
	if (!job->is_input_file_piped || ioctl(job->input_reader, FIONREAD, &unread_bytes) < 0)
		return;
	uint64_t offset = (uint64_t)job->input_offset + job->input.written_bytes - (uint64_t)unread_bytes;
	encode_input_offset_frame(payload, (struct input_offset_frame){INPUT_PIPED, offset});
	link_send(link, job->number, FRAME_INPUT_OFFSET, payload, sizeof payload);
}

/*
 * Records the job's outcome. Only the first call has any effect; the supervisor of an abandoned job may report
 * a second outcome.
 */
static void set_outcome(struct job *job, uint8_t type, int value, struct link *link)
{
	uint8_t payload[] = {type, (uint8_t)value};
	if (job->outcome.is_known)
		return;
	job->outcome = (struct job_outcome){true, type, (uint8_t)value};
	if (type != FRAME_LOST)
		send_piped_input_offset(job, link);
	for (int stream = 0; stream < STREAM_COUNT; stream += 1) {
		job->late_outputs[stream] =
			job->has_reusable_supervisor ? -1 : late_output_retain(&job->outputs[stream]);
		source_limit_to_buffered(&job->outputs[stream]);
	}
	inherited_streams_finish(job, link);
	if (is_waiting_for_credit(job) && type != FRAME_LOST && job->loss_cause == NULL)
		link_send(link, job->number, FRAME_EXIT_PENDING, payload,
		          type == FRAME_TIMED_OUT ? 1 : sizeof payload);
}

/*
 * Handles a supervisor that was killed. The supervisor may have started the command without having sent
 * MESSAGE_STARTED yet.
 */
static void on_supervisor_lost(struct job *job, struct link *link)
{
	close_descriptor(&job->supervisor.socket);
	if (job->outcome.is_known)
		return;
	send_started_frame(job, link);
	kill_session(job->supervisor.pid);
	/* No frame about a stream, such as DATA or EOF, may precede STARTED. */
	if (job->command_pid == 0)
		close_streams(job);
	set_outcome(job, FRAME_LOST, 0, link);
}

static void send_usage(const struct job *job, const struct supervisor_message *message, struct link *link)
{
	uint8_t usage[USAGE_FRAME_BYTES];
	encode_usage_frame(
		usage, (struct usage_frame){usage_cpu_ms(&message->usage), message->usage.peak_memory_bytes});
	link_send(link, job->number, FRAME_USAGE, usage, sizeof usage);
}

static void on_supervisor_message(struct job *job, const struct supervisor_message *message,
                                  struct link *link)
{
	int value = message->value;
	if (message->type != MESSAGE_STARTED)
		send_started_frame(job, link);
	switch (message->type) {
	case MESSAGE_STARTED:
		job->command_pid = value;
		schedule_started_frame(job);
		break;
	case MESSAGE_FAILED:
		link_send_failure(link, job->number, (uint8_t)value, message->text);
		job_close(job);
		break;
	case MESSAGE_STOPPED:
		drain_output_and_modes(job, link);
		link_send_byte(link, job->number, FRAME_STOPPED, (uint8_t)value);
		break;
	case MESSAGE_EXITED:
		job->has_reusable_supervisor = message->is_reusable;
		send_usage(job, message, link);
		if (now_ms() < job->session_stop_deadline_ms && WIFSIGNALED(value) &&
		    WTERMSIG(value) == SIGTERM)
			job_stop(job, link);
		if (WIFSIGNALED(value))
			set_outcome(job, FRAME_SIGNALED, WTERMSIG(value), link);
		else
			set_outcome(job, FRAME_EXITED, WEXITSTATUS(value), link);
		break;
	case MESSAGE_FRAME:
		link_send(link, job->number, (uint8_t)value, message->text, message->text_length);
		break;
	case MESSAGE_INPUT_PIPED:
		job->is_input_file_piped = true;
		link_send_credit(link, job->number, STDIN_FILENO, STREAM_WINDOW_BYTES);
		break;
	case MESSAGE_USAGE:
		send_usage(job, message, link);
		break;
	case MESSAGE_WAITING:
		job->should_report_closed_output = true;
		break;
	case MESSAGE_TIMED_OUT:
		send_usage(job, message, link);
		set_outcome(job, FRAME_TIMED_OUT, 0, link);
		break;
	}
}

static void read_supervisor_messages(struct job *job, struct link *link)
{
	struct supervisor_message message;
	while (!job->is_finished && job->supervisor.socket >= 0) {
		enum receive_result state = supervisor_socket_receive(job->supervisor.socket, &message);
		if (state == RECEIVED_NOTHING)
			return;
		if (state == RECEIVED_EOF)
			on_supervisor_lost(job, link);
		else
			on_supervisor_message(job, &message, link);
	}
}

/*
 * Handles a BROKEN frame, which means that the client can no longer write this output to its destination.
 * Closes the runner's end, so that the command's writes fail too.
 */
static void close_broken_output(struct job *job, int stream)
{
	struct source *output = &job->outputs[stream];
	job->flush.has_failed |= (job->flush.streams >> stream & 1) != 0;
	/* Hang up the terminal, which requires closing all descriptors for its master. */
	if (output->descriptor >= 0 && output->is_terminal) {
		close_descriptor(&job->terminal);
		sink_close(&job->keyboard.keystroke_sink);
		if (job->input.is_terminal)
			sink_close(&job->input);
	}
	source_close(output);
}

static void forward_signal(struct job *job, struct signal_frame frame)
{
	pid_t target = frame.is_for_group ? signal_target_group(job->terminal, frame.signal) : COMMAND_ONLY;
	keyboard_handle_signal(&job->keyboard, frame.signal);
	send_to_supervisor(job, MESSAGE_SIGNAL, frame.signal, target);
}

bool job_handle_frame(struct job *job, const struct frame *frame, struct link *link)
{
	const uint8_t *payload = frame->payload;
	if (is_inherited_frame(frame)) {
		bool is_valid = inherited_streams_handle_frame(job, frame, link);
		finish_if_complete(job, link);
		return is_valid;
	}
	switch (frame->type) {
	case FRAME_DATA:
	case FRAME_FRAGMENT:
		if (payload[0] == KEYBOARD_STREAM)
			return keyboard_write(job, link, payload + 1, frame->length - 1);
		return payload[0] != STDIN_FILENO ||
		       sink_handle_data(&job->input, link, payload + 1, frame->length - 1);
	case FRAME_KEYS:
		keyboard_handle_input_available(&job->keyboard);
		break;
	case FRAME_EOF:
		if (payload[0] == 0)
			sink_handle_eof(&job->input);
		break;
	case FRAME_CREDIT:
		if (payload[0] < STREAM_COUNT)
			job->outputs[payload[0]].credit_bytes += decode_credit_frame(payload).bytes;
		break;
	case FRAME_BROKEN:
		if (payload[0] < STREAM_COUNT)
			close_broken_output(job, payload[0]);
		break;
	case FRAME_SIGNAL:
		forward_signal(job, decode_signal_frame(payload));
		break;
	case FRAME_RESIZE:
		terminal_resize(job->terminal, decode_resize_frame(payload).rows,
		                decode_resize_frame(payload).columns);
		break;
	case FRAME_ABANDON:
		job->is_abandoned = true;
		send_to_supervisor(job, MESSAGE_TERMINATE, ABANDON_GRACE_MS, 0);
		break;
	}
	finish_if_complete(job, link);
	return true;
}

void job_expire(struct job *job, struct link *link)
{
	send_to_supervisor(job, MESSAGE_TERMINATE, lease_grace_ms(job->lease_ms), 0);
	job->lease_ms = 0;
	job->is_abandoned = true;
	job->loss_cause = "the lease expired during an outage";
	finish_if_complete(job, link);
}

void job_stop(struct job *job, struct link *link)
{
	if (job->is_finished || job->outcome.is_known || job->loss_cause != NULL)
		return;
	job->loss_cause = "the node is stopping";
	link_send(link, job->number, FRAME_STOPPING, NULL, 0);
	send_to_supervisor(job, MESSAGE_SIGNAL, CANCEL_SIGNAL, ALL_GROUPS);
}

void job_watch(struct job *job, struct watch_list *list, const struct link *link)
{
	list->wait_ms = min_timeout_ms(list->wait_ms, ms_until(job->started_due_ms));
	/*
	 * Relay no output until the command has started, because no frame about a stream (such as DATA or EOF)
	 * may precede STARTED or accompany FAILED.
	 */
	bool is_paused = job->command_pid == 0 || link_is_congested(link);
	job->socket_watch_index = job->supervisor.socket >= 0 && !link_is_full(link)
	                                  ? watch_add(list, job->supervisor.socket, POLLIN)
	                                  : -1;
	job->input_watch_index = sink_watch(&job->input, list);
	keyboard_watch(job, list);
	output_order_watch(job, list);
	inherited_streams_watch(job, list, is_paused);
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		job->output_watch_indexes[stream] =
			is_paused ? -1 : source_watch(&job->outputs[stream], list);
}

static void handle_output(struct job *job, int stream, const struct watch_list *list, struct link *link)
{
	struct source *output = &job->outputs[stream];
	int index = job->output_watch_indexes[stream];
	if (!source_is_ready(output, list, index) || link_is_congested(link))
		return;
	/* A pipe that has merely reached end of file produces no frame, so STARTED need not be sent yet. */
	if (output->is_terminal || list->entries[index].revents != POLLHUP)
		send_started_frame(job, link);
	inherited_streams_report_reads(job, link);
	relay_output_and_modes(job, output, link);
}

static void report_closed_output(struct job *job)
{
	if (!job->should_report_closed_output || job->outcome.is_known || has_open_output(job, STREAM_COUNT))
		return;
	job->should_report_closed_output = false;
	send_to_supervisor(job, MESSAGE_OUTPUT_CLOSED, 0, 0);
}

void job_handle_events(struct job *job, const struct watch_list *list, struct link *link)
{
	spooling_handle_events(job, list);
	if (watch_is_ready(list, job->input_watch_index))
		sink_write(&job->input, link);
	keyboard_handle_events(job, list, link);
	output_order_handle_events(job, list);
	inherited_streams_handle_events(job, list, link);
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		handle_output(job, stream, list, link);
	if (watch_is_ready(list, job->socket_watch_index))
		read_supervisor_messages(job, link);
	if (job->started_due_ms <= now_ms())
		send_started_frame(job, link);
	report_closed_output(job);
	finish_if_complete(job, link);
}
