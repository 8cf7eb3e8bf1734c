/*
 * File reports, which are snapshots of a file's attributes, such as its size and times. One node sends a
 * report to another, which checks that it sees the file in the same state. src/core/wire/file-report.ts
 * specifies the encoding.
 */
#ifndef DSH_FILE_REPORT_H
#define DSH_FILE_REPORT_H

#include <stddef.h>
#include <stdint.h>

#include "buffer.h"
#include "frames.generated.h"

/* The buffer size for describe_report. */
enum { REPORT_DESCRIPTION_BYTES = 96 };

/* A decoded report. It does not own `path`. */
struct file_report {
	enum report_kind kind;
	/* The size of the file. */
	uint64_t bytes;
	/*
	 * The file's times. On NFS, both come from the NFS server's clock, but a program can set mtime to any
	 * value.
	 */
	uint64_t mtime_ns;
	uint64_t ctime_ns;
	/* The inode number. It is not transmitted, so it is 0 in a report from another node. */
	uint64_t inode;
	size_t path_length;
	const char *path;
};

/* Converts a file's timestamp for a report. Times before 1970 become 0. */
uint64_t to_report_ns(int64_t seconds, int64_t nanoseconds);
/* Appends the encoding of `report` to `buffer`. */
void write_report(struct buffer *buffer, const struct file_report *report);
/*
 * Decodes the report at the start of `bytes` and returns its encoded length, or 0 if it is malformed.
 * `report->path` points into `bytes` and is not NUL-terminated.
 */
size_t read_report(const uint8_t *bytes, size_t length, struct file_report *report);
/* Describes a report for a message: "no such file", "a directory", or the size and mtime. */
void describe_report(const struct file_report *report, char text[REPORT_DESCRIPTION_BYTES]);

#endif
