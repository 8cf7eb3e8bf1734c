/*
 * Handles FSYNC. Flushing a file to disk can take seconds, so each fsync(2) runs in its own thread, where it
 * blocks no other request.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include "memory.h"
#include "request.h"

enum { FSYNC_THREADS_MAX = 64 };

struct fsync_task {
	struct fuse_in_header header;
	int descriptor;
	int error;
	/* The pipe to which the thread writes this structure's address when it has finished. */
	int completion_pipe;
};

static void *run_fsync(void *argument)
{
	struct fsync_task *task = argument;
	task->error = fsync(task->descriptor) < 0 ? errno : 0;
	close(task->descriptor);
	return write(task->completion_pipe, &task, sizeof task) < 0 ? NULL : argument;
}

int do_fsync(struct server *server, struct request *request)
{
	pthread_t thread;
	const struct fuse_fsync_in *in = request->in;
	struct inode *inode = request->inode;
	if (!S_ISREG(inode->cached_attributes.stx_mode))
		return 0;
	switch_write_handle(server, inode, in->fh);
	/* fsync covers the whole file, so it reports a failed write no matter which handle made that write. */
	if (inode->failed_handle_count > 0)
		return inode->write_error;
	int descriptor = inode->write_descriptor >= 0 ? fcntl(inode->write_descriptor, F_DUPFD_CLOEXEC, 0)
	                                              : open_contents(server, inode, O_RDONLY);
	if (descriptor < 0)
		return errno;
	struct fsync_task *task = allocate(1, sizeof *task);
	*task = (struct fsync_task){*request->header, descriptor, 0, server->fsync_pipe[1]};
	server->fsync_count += 1;
	if (server->fsync_count > FSYNC_THREADS_MAX || pthread_create(&thread, NULL, run_fsync, task) != 0)
		run_fsync(task);
	else
		pthread_detach(thread);
	return NO_RESPONSE;
}

void complete_fsync(struct server *server)
{
	struct fsync_task *task;
	if (read(server->fsync_pipe[0], &task, sizeof task) != sizeof task)
		return;
	send_response(server, &task->header, task->error, NULL, 0);
	server->fsync_count -= 1;
	free(task);
}
