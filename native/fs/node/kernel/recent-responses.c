/* Implements recent-responses.h. */
#include "recent-responses.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>

#include "fuse-messages.h"
#include "invalidations.h"
#include "memory.h"

enum { SWEEP_COUNT_MIN = 64 };

struct recent_response {
	struct fuse_in_header request;
	/* The inodes that the response describes. Those that have been invalidated since are 0. */
	uint64_t *nodeids;
	size_t count;
};

/*
 * Returns true if an invalidation can overtake the response to this opcode. The kernel itself protects the responses
 * to GETATTR, READ, READLINK and GETXATTR.
 */
static bool can_be_overtaken(uint32_t opcode)
{
	return (returns_entry(opcode) && opcode != OPCODE_TMPFILE) || opcode == FUSE_READDIR ||
	       opcode == FUSE_READDIRPLUS || opcode == FUSE_SETATTR;
}

/* Returns true if the request shows that its thread is done with earlier ones. Background requests do not. */
static bool is_synchronous(uint32_t opcode)
{
	return can_be_overtaken(opcode) || opcode == FUSE_GETATTR || opcode == FUSE_OPEN ||
	       opcode == FUSE_FLUSH || opcode == FUSE_UNLINK || opcode == FUSE_RENAME;
}

static bool has_exited(uint32_t thread)
{
	return kill((pid_t)thread, 0) < 0 && errno == ESRCH;
}

static void free_response(struct recent_responses *recent, struct recent_response *response)
{
	map_remove(&recent->by_request, response->request.unique);
	free(response->nodeids);
	free(response);
}

static void remove_exited_threads(struct recent_responses *recent)
{
	struct map all = recent->by_thread;
	recent->by_thread = (struct map){0};
	MAP_FOR_EACH (struct recent_response, each, &all)
		if (has_exited(each->request.pid))
			free_response(recent, each);
		else
			map_put(&recent->by_thread, each->request.pid, each);
	map_clear(&all);
	recent->sweep_count = 2 * recent->by_thread.count + SWEEP_COUNT_MIN;
}

void recent_record_request(struct recent_responses *recent, const struct fuse_in_header *request)
{
	if (!is_synchronous(request->opcode))
		return;
	struct recent_response *latest = map_remove(&recent->by_thread, request->pid);
	if (latest != NULL)
		free_response(recent, latest);
	if (!can_be_overtaken(request->opcode))
		return;
	if (recent->by_thread.count >= recent->sweep_count)
		remove_exited_threads(recent);
	latest = allocate(1, sizeof *latest);
	latest->request = *request;
	map_put(&recent->by_thread, request->pid, latest);
	map_put(&recent->by_request, request->unique, latest);
}

void recent_record_response(struct recent_responses *recent, const struct fuse_out_header *response,
                            const void *body)
{
	struct recent_response *latest = map_remove(&recent->by_request, response->unique);
	size_t length = response->len - sizeof *response;
	if (latest == NULL || response->error != 0 || length < sizeof(uint64_t))
		return;
	const struct fuse_direntplus *each = NULL;
	uint32_t opcode = latest->request.opcode;
	latest->nodeids = allocate(1 + length / sizeof *each, sizeof *latest->nodeids);
	latest->nodeids[latest->count++] = returns_entry(opcode)
	                                           ? ((const struct fuse_entry_out *)body)->nodeid
	                                           : latest->request.nodeid;
	while (opcode == FUSE_READDIRPLUS && (each = next_dirent(body, length, each)) != NULL)
		latest->nodeids[latest->count++] = each->entry_out.nodeid;
}

/* Removes an inode from a response. Returns false if the response does not describe it. */
static bool take_nodeid(struct recent_response *response, uint64_t nodeid)
{
	for (size_t i = 0; i < response->count; i += 1)
		if (response->nodeids[i] == nodeid) {
			response->nodeids[i] = 0;
			return true;
		}
	return false;
}

bool repeat_overtaking_invalidation(struct recent_responses *recent, const struct connections *connections,
                                    const struct fuse_out_header *notification)
{
	uint64_t nodeid = ((const struct fuse_notify_inval_inode_out *)(notification + 1))->ino;
	bool is_repeated = false;
	MAP_FOR_EACH (struct recent_response, each, &recent->by_thread) {
		if (!take_nodeid(each, nodeid) || has_exited(each->request.pid))
			continue;
		struct task_queue *notifier =
			&find_request_connection(connections, each->request.unique)->dentry_notifier;
		/*
		 * Invalidating a name that cannot exist only takes the lock, even that of a file. The content notifier
		 * must not wait for it, because the lock's holder may be waiting for an ordered response.
		 */
		struct dentry_invalidation lock = make_dentry_invalidation(each->request.nodeid, "/");
		queue_notification(notifier, &lock.header);
		queue_notification(notifier, notification);
		is_repeated = true;
	}
	return is_repeated;
}
