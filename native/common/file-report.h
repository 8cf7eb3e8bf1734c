/*
 * A file report is a snapshot of a file's attributes, such as its size and times. One node sends it to another,
 * which checks that it sees the file in the same state. src/core/wire/file-report.ts specifies the encoding.
 */
#ifndef DSH_FILE_REPORT_H
#define DSH_FILE_REPORT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "buffer.h"

/* Sizes of an encoded report. */
enum {
	REPORT_HEADER_BYTES = 27,
	/*
	 * Chosen so that a whole report fits into one message on the socket between the runner and a command's
	 * supervisor.
	 */
	REPORT_PATH_BYTES_MAX = 4000,
	/* The buffer size for describe_report. */
	REPORT_DESCRIPTION_BYTES = 96,
};

/* What a report says about its path. */
enum report_kind {
	/* The file does not exist. `ctime_ns` is the ctime of its parent directory. */
	REPORT_ABSENT = 0,
	/* The file exists, with the given size and times. */
	REPORT_FILE = 1,
	/* The directory exists. Its entries are reported separately. */
	REPORT_DIRECTORY = 2,
	/*
	 * Too many files in this directory have changed to be reported one by one. The receiver must assume
	 * that any entry may have changed.
	 */
	REPORT_SUBTREE_CHANGED = 3,
	/* The state of the path, or the changes below it, could not be determined. */
	REPORT_UNKNOWN = 4,
	/*
	 * A reading of the NFS server's clock, from which the agent detects clock skew. It describes no
	 * particular file: `ctime_ns` is the newest ctime that the command is known to have caused.
	 */
	REPORT_NEWEST_CTIME = 5,
	REPORT_KIND_COUNT,
};

/* A decoded report. It does not own `path`. */
struct file_report {
	enum report_kind kind;
	/* The size of the file. */
	uint64_t bytes;
	/* On NFS, both times come from the NFS server's clock, but a program can set mtime to any value. */
	uint64_t mtime_ns;
	uint64_t ctime_ns;
	/* Not transmitted, so it is 0 in a report from another node. */
	uint64_t inode;
	size_t path_length;
	const char *path;
};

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
