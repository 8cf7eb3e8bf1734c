/*
 * Passes a regular file on stdin to a remote command, and afterward moves the file offset, which dsh shares with
 * its caller, to where the command left it. runner/launch/input-file.h describes what the command gets.
 */
#ifndef DSH_CLIENT_INPUT_FILE_H
#define DSH_CLIENT_INPUT_FILE_H

#include <stdbool.h>
#include <sys/stat.h>
#include <sys/types.h>

#include "buffer.h"
#include "frame.h"

/* The file on stdin or on an inherited descriptor, as it was when dsh started. */
struct input_file {
	int descriptor;
	/* The result of F_GETFL. */
	int flags;
	/* True for a regular file. Otherwise `offset` is 0. */
	bool is_present;
	struct stat status;
	off_t offset;
};

/* The content of an INPUT_OFFSET frame. `method` is 0 until one has arrived. */
struct input_result {
	enum input_method method;
	off_t offset;
};

/* Fills in `file`, given the result of fstat(2) on `descriptor`. */
void input_file_inspect(struct input_file *file, int descriptor, const struct stat *status);
/* Appends the field of START that describes the file. */
void put_input_file(struct buffer *buffer, const struct input_file *file);
/* Appends the file's path to REQUEST, unless no path leads to the file. */
void put_input_path(struct buffer *buffer, const struct input_file *file);
/* Appends the file's whole content to REQUEST, unless the file is large or cannot be read. */
void put_input_copy(struct buffer *buffer, const struct input_file *file);
/*
 * Sets the file offset after the command has exited. Returns a warning if the outcome may differ from that of a
 * local command, and otherwise NULL.
 */
const char *input_file_finish(const struct input_file *file, const struct input_result *result);

#endif
