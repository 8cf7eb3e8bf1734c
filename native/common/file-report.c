/* Encodes, decodes and describes file reports. */
#include "file-report.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

uint64_t to_report_ns(int64_t seconds, int64_t nanoseconds)
{
	return seconds < 0 ? 0 : (uint64_t)seconds * 1000000000 + (uint64_t)nanoseconds;
}

void write_report(struct buffer *buffer, const struct file_report *report)
{
	uint8_t *at = buffer_reserve(buffer, REPORT_HEADER_BYTES + report->path_length);
	encode_report_header(at,
	                     (struct report_header){(uint8_t)report->kind, report->bytes, report->mtime_ns,
	                                            report->ctime_ns, (uint16_t)report->path_length});
	memcpy(at + REPORT_HEADER_BYTES, report->path, report->path_length);
	buffer_commit(buffer, REPORT_HEADER_BYTES + report->path_length);
}

size_t read_report(const uint8_t *bytes, size_t length, struct file_report *report)
{
	if (length < REPORT_HEADER_BYTES)
		return 0;
	struct report_header header = decode_report_header(bytes);
	*report = (struct file_report){
		.kind = (enum report_kind)header.kind,
		.bytes = header.bytes,
		.mtime_ns = header.mtime_ns,
		.ctime_ns = header.ctime_ns,
		.path_length = header.path_length,
		.path = (const char *)bytes + REPORT_HEADER_BYTES,
	};
	bool is_valid = header.kind < REPORT_KIND_COUNT && report->path_length > 0 &&
	                report->path_length <= REPORT_PATH_BYTES_MAX &&
	                report->path_length <= length - REPORT_HEADER_BYTES &&
	                memchr(report->path, '\0', report->path_length) == NULL;
	return is_valid ? REPORT_HEADER_BYTES + report->path_length : 0;
}

void describe_report(const struct file_report *report, char text[REPORT_DESCRIPTION_BYTES])
{
	char date[32] = "";
	struct tm parts;
	time_t seconds = (time_t)(report->mtime_ns / 1000000000);
	if (report->kind == REPORT_ABSENT)
		snprintf(text, REPORT_DESCRIPTION_BYTES, "no such file");
	else if (report->kind != REPORT_FILE)
		snprintf(text, REPORT_DESCRIPTION_BYTES, "a directory");
	else {
		if (localtime_r(&seconds, &parts) != NULL)
			strftime(date, sizeof date, "%F %T", &parts);
		snprintf(text, REPORT_DESCRIPTION_BYTES, "%llu bytes modified %s.%09llu",
		         (unsigned long long)report->bytes, date,
		         (unsigned long long)(report->mtime_ns % 1000000000));
	}
}
