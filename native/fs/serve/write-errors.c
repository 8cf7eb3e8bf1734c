/*
 * Write errors. The node acknowledges a write before it reaches the caller's disk, so an error can only be reported
 * later. It sticks to the handle that wrote: until the node releases that handle, each close of it fails, and so does
 * each fsync of the file.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server.h"

int write_error_of(const struct server *server, uint64_t handle)
{
	return (int)(intptr_t)map_get(&server->write_errors, handle);
}

void clear_write_error(struct server *server, struct file *file, uint64_t handle)
{
	if (write_error_of(server, handle) != 0 && file->failed_handle_count > 0)
		file->failed_handle_count -= 1;
	map_put(&server->write_errors, handle, NULL);
}

/* Many programs ignore the result of close, so the agent is told as well: number 0, and a line of text. */
static void report_loss(const struct file *file, int error)
{
	char path[PATH_MAX];
	if (!path_of(file, path))
		strcpy(path, "a file");
	/* It is for a terminal. */
	for (char *at = path; *at != '\0'; at += 1)
		if (iscntrl((unsigned char)*at))
			*at = '?';
	dprintf(STDOUT_FILENO, "0 %s could not be written here: %s\n", path, strerror(error));
}

void record_write_error(struct server *server, struct file *file, uint64_t handle, int error)
{
	/* The node's page cache has data that the file lacks. */
	file->is_cached = true;
	invalidate_file(server, file);
	if (write_error_of(server, handle) != 0)
		return;
	map_put(&server->write_errors, handle, (void *)(intptr_t)error);
	file->failed_handle_count += 1;
	file->write_error = error;
	report_loss(file, error);
}

void close_writer(struct server *server, struct file *file)
{
	if (file->writer < 0)
		return;
	file->closed_turn = server->turn;
	/* A file server may report only now that there was no room. */
	if (known_close(&server->known, &file->writer) < 0)
		record_write_error(server, file, file->writer_handle, errno);
}

void switch_writer(struct server *server, struct file *file, uint64_t handle)
{
	if (file->writer >= 0 && file->writer_handle != handle) {
		/* Network file systems flush on each close, also of a duplicate. */
		int duplicate = fcntl(file->writer, F_DUPFD_CLOEXEC, 0);
		if (duplicate < 0 || close(duplicate) < 0)
			record_write_error(server, file, file->writer_handle, errno);
	}
	file->writer_handle = handle;
}
