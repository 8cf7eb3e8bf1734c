/*
 * Sends the supervisor's reports to the runner: first that the command has started, then which files the
 * command has changed, and finally that the command has exited.
 */
#include "supervisor-reports.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "clock.h"
#include "command-registry.h"
#include "descriptors.h"
#include "environment.h"
#include "job-locks.h"
#include "resource-locks.h"

/* The longest time limit (35 years). A longer one is treated as none. */
#define TIMEOUT_MS_MAX (UINT64_C(1) << 40)

static void send_message(const struct supervisor *self, enum supervisor_message_type type, int value,
                         const void *text, size_t length)
{
	struct supervisor_message message = {
		.type = (int32_t)type,
		.value = value,
		.usage = self->tree.usage,
		.is_reusable = self->is_reusable,
		.text_length = (uint32_t)length,
	};
	memcpy(message.text, text, length);
	supervisor_socket_send(self->supervisor_socket, &message);
}

void send_to_runner(const struct supervisor *self, enum supervisor_message_type type, int value)
{
	send_message(self, type, value, "", 0);
}

void send_notice(const struct supervisor *self, const char *text)
{
	send_message(self, MESSAGE_FRAME, FRAME_NOTICE, text, strlen(text));
}

void send_error(const struct supervisor *self, const char *text)
{
	send_message(self, MESSAGE_FRAME, FRAME_ERROR, text, strlen(text));
}

void report_usage(struct supervisor *self)
{
	usage_sample(&self->tree.usage);
	send_to_runner(self, MESSAGE_USAGE, 0);
	self->sample_at_ms = now_ms() + USAGE_INTERVAL_MS;
}

void report_failure(struct supervisor *self, const struct failure *failure)
{
	self->has_failed_to_start = true;
	release_resource_lock();
	send_message(self, MESSAGE_FAILED, (int)failure->reason, failure->message,
	             strlen(failure->message) + 1);
}

/*
 * Reads the exec pipe. Returns true if the command's process has written a failure to the pipe. A successful
 * exec closes the pipe without writing.
 */
static bool read_failure(int exec_pipe, struct failure *failure)
{
	size_t length = 0;
	ssize_t count;
	while ((count = read(exec_pipe, (char *)failure + length, sizeof *failure - length)) > 0)
		length += (size_t)count;
	return length == sizeof *failure;
}

void report_start(struct supervisor *self)
{
	struct failure failure = {0};
	if (self->exec_pipe < 0)
		return;
	bool has_failed_to_start = read_failure(self->exec_pipe, &failure);
	close_descriptor(&self->exec_pipe);
	if (has_failed_to_start) {
		report_failure(self, &failure);
		return;
	}
	send_to_runner(self, MESSAGE_STARTED, self->tree.command_pid);
	if (self->input_method == INPUT_PIPED)
		send_to_runner(self, MESSAGE_INPUT_PIPED, 0);
	uint64_t timeout_ms = self->command->timeout_ms;
	if (timeout_ms > 0 && timeout_ms < TIMEOUT_MS_MAX)
		self->deadline_ms = now_ms() + (int64_t)timeout_ms;
}

/* Returns the path that the coherence barrier is currently waiting for. */
static const char *awaited_path(const struct coherence_check *coherence)
{
	const char *path = coherence->barrier.current_path;
	return strcmp(path, ".") == 0 ? coherence->command->directory : path;
}

static void send_wait_notice(const struct supervisor *self)
{
	char text[MESSAGE_BYTES_MAX];
	snprintf(text, sizeof text, "waiting for %s on %s", awaited_path(self->coherence), host_name());
	send_notice(self, text);
}

/* Waits for the thread that runs the coherence barrier before the command. Returns false on a timeout. */
static bool wait_for_barrier_thread(struct supervisor *self)
{
	struct worker *worker = &self->coherence->worker;
	struct supervisor_message message;
	for (;;) {
		struct pollfd watched[] = {
			{.fd = worker->done_eventfd, .events = POLLIN},
			{.fd = self->supervisor_socket, .events = POLLIN},
		};
		poll(watched, 2, ms_until(worker_due_ms(worker)));
		enum worker_state state = worker_poll(worker);
		if (state == WORKER_DONE || state == WORKER_TIMED_OUT)
			return state == WORKER_DONE;
		/* Before the command starts, the runner sends only messages that cancel the job. */
		if (supervisor_socket_receive(self->supervisor_socket, &message) != RECEIVED_NOTHING)
			_exit(0);
		if (state == WORKER_SLOW)
			send_wait_notice(self);
	}
}

bool wait_for_coherence(struct supervisor *self, struct failure *failure)
{
	static struct coherence_check coherence;
	if (!coherence_check_start(&coherence, self->command)) {
		failure_set(failure, FAILURE_INCOHERENT, "cannot run the coherence barrier: %s",
		            strerror(errno));
		return false;
	}
	self->coherence = &coherence;
	if (wait_for_barrier_thread(self)) {
		*failure = coherence.failure;
		return failure->reason == 0;
	}
	failure_set(failure, FAILURE_INCOHERENT,
	            "the filesystem of %s did not respond within %.1f s (--coherence-timeout)",
	            awaited_path(&coherence), (double)self->command->coherence_ms / 1000);
	return false;
}

/* Sends encoded file reports (file-report.h), packing as many whole reports into each message as fit. */
static void send_file_reports(const struct supervisor *self, struct buffer *reports)
{
	struct file_report report;
	while (buffer_length(reports) > 0) {
		size_t length = 0, report_length;
		while ((report_length = read_report(buffer_front(reports) + length,
		                                    buffer_length(reports) - length, &report)) > 0 &&
		       length + report_length <= MESSAGE_BYTES_MAX)
			length += report_length;
		if (length == 0)
			return;
		send_message(self, MESSAGE_FRAME, FRAME_CHANGED, buffer_front(reports), length);
		buffer_consume(reports, length);
	}
}

/* Sends one file report in a message of its own. */
static void send_one_file_report(const struct supervisor *self, struct file_report report)
{
	struct buffer reports = {0};
	report.path_length = strlen(report.path);
	write_report(&reports, &report);
	send_file_reports(self, &reports);
	buffer_free(&reports);
}

/* Tells the client that the supervisor could not find out which files the command changed. */
static void send_changes_unknown(const struct supervisor *self)
{
	send_one_file_report(self, (struct file_report){
					   .kind = REPORT_UNKNOWN,
					   .path = awaited_path(self->coherence),
				   });
}

static void send_changes(const struct supervisor *self)
{
	struct coherence_check *coherence = self->coherence;
	send_file_reports(self, &coherence->reports);
	/*
	 * Send the newest ctime only for NFS, where timestamps come from the NFS server's clock rather than
	 * this node's.
	 */
	if (coherence->newest_ctime_ns == 0 || self->command->directory_inode == 0)
		return;
	send_one_file_report(self, (struct file_report){
					   .kind = REPORT_NEWEST_CTIME,
					   .ctime_ns = coherence->newest_ctime_ns,
					   .path = ".",
				   });
}

static void report_input_offset(struct supervisor *self)
{
	uint8_t payload[INPUT_OFFSET_FRAME_BYTES];
	if (self->input_file < 0)
		return;
	uint64_t offset = (uint64_t)lseek(self->input_file, 0, SEEK_CUR);
	encode_input_offset_frame(payload, (struct input_offset_frame){(uint8_t)self->input_method, offset});
	close_descriptor(&self->input_file);
	send_message(self, MESSAGE_FRAME, FRAME_INPUT_OFFSET, payload, sizeof payload);
}

void report_exit(struct supervisor *self, enum supervisor_message_type type)
{
	self->sample_at_ms = NEVER;
	/* The daemon checks the locks as soon as it hears of the exit. */
	release_resource_lock();
	if (self->tree.is_childless)
		release_gpu_locks();
	report_input_offset(self);
	/* Skip the file changes of an abandoned command, because no client is waiting for them. */
	bool should_report_changes = self->coherence != NULL && !self->is_abandoned;
	if (should_report_changes && coherence_check_stop_tracking(self->coherence)) {
		self->pending_exit_type = type;
		return;
	}
	if (should_report_changes)
		send_changes_unknown(self);
	send_exit(self, type);
}

void poll_pending_exit(struct supervisor *self)
{
	switch (worker_poll(&self->coherence->worker)) {
	case WORKER_RUNNING:
		return;
	case WORKER_SLOW:
		send_wait_notice(self);
		return;
	case WORKER_DONE:
		send_changes(self);
		break;
	case WORKER_TIMED_OUT:
		send_changes_unknown(self);
		break;
	}
	send_exit(self, self->pending_exit_type);
	self->pending_exit_type = 0;
}

void send_exit(struct supervisor *self, enum supervisor_message_type type)
{
	static const char notice[] =
		"a local disk is not responding, so the command's last writes may be missing";
	enum changes_in_flight changes = self->is_abandoned ? CHANGES_NONE : get_changes_in_flight();
	/* Whoever has asked for the command to stop does not want to wait for a disk that may never respond. */
	bool gives_up = changes == CHANGES_BLOCKED && (self->is_signaled || self->is_timed_out);
	self->delayed_exit_type = changes == CHANGES_NONE || gives_up ? 0 : type;
	if (gives_up)
		send_notice(self, notice);
	if (self->delayed_exit_type == 0)
		send_to_runner(self, type, self->tree.status);
	else
		self->is_reusable = false;
}
