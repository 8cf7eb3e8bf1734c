/* A disk may take seconds until it has written a file for sure. Other requests do not wait for it, only a thread does. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include "memory.h"
#include "request.h"

enum { SYNCS_MAX = 64 };

struct sync {
	struct fuse_in_header head;
	int descriptor;
	int error;
	/* The pipe by which the thread sends this structure's address when it is done. */
	int done;
};

static void *work(void *argument)
{
	struct sync *sync = argument;
	sync->error = fsync(sync->descriptor) < 0 ? errno : 0;
	close(sync->descriptor);
	return write(sync->done, &sync, sizeof sync) < 0 ? NULL : argument;
}

int do_sync(struct server *server, struct request *request)
{
	pthread_t thread;
	const struct fuse_fsync_in *in = request->in;
	struct file *file = request->file;
	if (!S_ISREG(file->cached.stx_mode))
		return 0;
	switch_writer(server, file, in->fh);
	/* It vouches for the whole file, whichever handle wrote it. */
	if (file->failed_handle_count > 0)
		return file->write_error;
	int descriptor = file->writer >= 0 ? fcntl(file->writer, F_DUPFD_CLOEXEC, 0)
	                                   : open_contents(server, file, O_RDONLY);
	if (descriptor < 0)
		return errno;
	struct sync *sync = allocate(1, sizeof *sync);
	*sync = (struct sync){*request->head, descriptor, 0, server->synced[1]};
	server->sync_count += 1;
	if (server->sync_count > SYNCS_MAX || pthread_create(&thread, NULL, work, sync) != 0)
		work(sync);
	else
		pthread_detach(thread);
	return NO_ANSWER;
}

void answer_synced(struct server *server)
{
	struct sync *sync;
	if (read(server->synced[0], &sync, sizeof sync) != sizeof sync)
		return;
	answer(server, &sync->head, sync->error, NULL, 0);
	server->sync_count -= 1;
	free(sync);
}
