/*
 * Runs a slow system call, such as fsync(2), in a thread of its own, so that the worker can serve other requests
 * for the same filesystem meanwhile.
 */
#include "offload.h"

#include <stdlib.h>
#include <unistd.h>

#include "memory.h"
#include "server/tree/descriptor-cache.h"

/* The limit on these threads per filesystem. Further calls run in the worker itself. */
enum { OFFLOADS_MAX = 64 };

struct offload {
	struct filesystem *fs;
	struct request *request;
	offload_function *call;
	int descriptor;
	const char *name;
};

static void *run_offload(void *argument)
{
	struct offload *offload = argument;
	offload->request->offload_error = offload->call(offload->descriptor, offload->name);
	offload->request->is_resumed = true;
	close(offload->descriptor);
	post_task(offload->fs, &offload->request->task);
	free(offload);
	return NULL;
}

int offload_call(struct filesystem *fs, struct request *request, offload_function *call, int descriptor,
                 const char *name)
{
	struct offload *offload = allocate(1, sizeof *offload);
	*offload = (struct offload){fs, request, call, descriptor, name};
	fs->descriptors->offload_count += 1;
	if (fs->descriptors->offload_count > OFFLOADS_MAX || !start_thread(run_offload, offload))
		run_offload(offload);
	return SUSPENDED;
}
