/* What the supervisor tells the runner, and when. */
#include "supervisor.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "host-variables.h"

/* A time limit longer than this, 35 years, counts as none. */
#define TIMEOUT_MS_MAX (UINT64_C(1) << 40)

static void tell_all(const struct supervisor *self, enum lease_word word, int value, const void *text,
                     size_t length)
{
	struct lease_message message = {
		.word = word,
		.value = value,
		.cpu_ms = self->cpu_ms,
		.is_free = self->is_free,
		.text_length = (uint32_t)length,
	};
	memcpy(message.text, text, length);
	lease_send(self->lease, &message);
}

void tell(const struct supervisor *self, enum lease_word word, int value)
{
	tell_all(self, word, value, "", 0);
}

void tell_failure(struct supervisor *self, const struct failure *failure)
{
	self->has_failed = true;
	tell_all(self, LEASE_FAILED, (int)failure->reason, failure->message, failure->length);
}

/* Whether the command's process has reported a failure. A successful exec closes the pipe without one. */
static bool read_failure(int report, struct failure *failure)
{
	size_t length = 0;
	ssize_t got;
	while ((got = read(report, (char *)failure + length, sizeof *failure - length)) > 0)
		length += (size_t)got;
	return length == sizeof *failure;
}

void settle_start(struct supervisor *self)
{
	struct failure failure = {0};
	if (self->report < 0)
		return;
	bool has_failed = read_failure(self->report, &failure);
	close_descriptor(&self->report);
	if (has_failed) {
		tell_failure(self, &failure);
		return;
	}
	tell(self, LEASE_STARTED, self->command);
	if (self->timeout_ms > 0 && self->timeout_ms < TIMEOUT_MS_MAX && !self->is_ending)
		self->deadline_ms = now_ms() + (int64_t)self->timeout_ms;
}

static const char *awaited_path(const struct file_check *files)
{
	const char *path = files->barrier.awaited;
	return strcmp(path, ".") == 0 ? files->command->directory : path;
}

static void tell_notice(const struct supervisor *self)
{
	char text[MESSAGE_BYTES_MAX];
	snprintf(text, sizeof text, "waiting for %s on %s", awaited_path(self->files), host_name());
	tell_all(self, LEASE_NOTICE, 0, text, strlen(text));
}

/* Waits for the check before the command starts. Returns false if it is not done in time. */
static bool await_check(struct supervisor *self)
{
	struct worker *worker = &self->files->worker;
	struct lease_message message;
	for (;;) {
		struct pollfd watched[] = {
			{.fd = worker->done, .events = POLLIN},
			{.fd = self->lease, .events = POLLIN},
		};
		poll(watched, 2, ms_until(worker_due_ms(worker)));
		enum worker_state state = worker_look(worker);
		if (state == WORK_IS_DONE || state == WORK_HANGS)
			return state == WORK_IS_DONE;
		/* Before the start, the runner sends only messages that end the job. */
		if (lease_receive(self->lease, &message) != LEASE_SILENT)
			_exit(0);
		if (state == WORK_IS_SLOW)
			tell_notice(self);
	}
}

bool await_files(struct supervisor *self, struct failure *failure)
{
	static struct file_check files;
	if (!file_check_open(&files, self->started)) {
		failure_set(failure, FAILURE_INCOHERENT, "cannot check the files: %s", strerror(errno));
		return false;
	}
	self->files = &files;
	if (await_check(self)) {
		*failure = files.failure;
		return files.is_settled;
	}
	failure_set(failure, FAILURE_INCOHERENT,
	            "the file system of %s did not answer within %.1f s (--coherence-timeout)",
	            awaited_path(&files), (double)self->started->coherence_ms / 1000);
	return false;
}

/* Sends the reports, as many whole ones in each message as fit. */
static void tell_reports(const struct supervisor *self, struct buffer *reports)
{
	struct file_report report;
	while (buffer_length(reports) > 0) {
		size_t length = 0, next;
		while ((next = read_report(buffer_front(reports) + length, buffer_length(reports) - length,
		                           &report)) > 0 &&
		       length + next <= MESSAGE_BYTES_MAX)
			length += next;
		if (length == 0)
			return;
		tell_all(self, LEASE_CHANGED, 0, buffer_front(reports), length);
		buffer_consume(reports, length);
	}
}

/* Sends one report in a message of its own. */
static void tell_report(const struct supervisor *self, struct file_report report)
{
	struct buffer reports = {0};
	report.path_length = strlen(report.path);
	write_report(&reports, &report);
	tell_reports(self, &reports);
	buffer_free(&reports);
}

/* Tells the client that the command's changes are not known. */
static void tell_ignorance(const struct supervisor *self)
{
	tell_report(self, (struct file_report){
				  .kind = REPORT_UNKNOWN,
				  .path = awaited_path(self->files),
			  });
}

static void tell_changes(const struct supervisor *self)
{
	struct file_check *files = self->files;
	tell_reports(self, &files->reports);
	/* Only for NFS, where the server's clock counts, not this node's. */
	if (files->stamp_ns == 0 || self->started->directory_inode == 0)
		return;
	tell_report(self, (struct file_report){
				  .kind = REPORT_STAMP,
				  .ctime_ns = files->stamp_ns,
				  .path = ".",
			  });
}

void tell_end(struct supervisor *self, enum lease_word word)
{
	/* Nobody waits for the files of an abandoned command. */
	bool is_checked = self->files != NULL && !self->is_abandoned;
	if (is_checked && file_check_collect(self->files)) {
		self->end_word = word;
		return;
	}
	if (is_checked)
		tell_ignorance(self);
	tell(self, word, self->status);
}

void tell_files(struct supervisor *self)
{
	switch (worker_look(&self->files->worker)) {
	case WORK_GOES_ON:
		return;
	case WORK_IS_SLOW:
		tell_notice(self);
		return;
	case WORK_IS_DONE:
		tell_changes(self);
		break;
	case WORK_HANGS:
		tell_ignorance(self);
		break;
	}
	tell(self, self->end_word, self->status);
	self->end_word = 0;
}
