/* Decides whether a request may run in the server's current state, runs it, and responds. */
#include "dispatch.h"

#include <errno.h>

#include "journal-requests.h"
#include "recipe-refusals.h"
#include "server/access/policy-control.h"
#include "server/cache/invalidation.h"
#include "server/coherence/eviction.h"
#include "server/coherence/local-changes.h"
#include "server/commands/fence.h"
#include "server/operations/handlers.h"
#include "server/operations/mount-point-requests.h"
#include "server/state/handles.h"
#include "server/tree/descriptor-cache.h"
#include "server/tree/open-inode.h"

/*
 * Returns true for the requests that are served while none of the user's processes runs in the mount. Files that
 * are open for writing must not lose data. And if the lookup of a cached directory fails, the remote kernel
 * detaches the mounts below it.
 */
static bool is_always_served(const struct filesystem *fs, const struct inode *inode,
                             const struct decoded_request *in)
{
	if (in->header.opcode != FUSE_LOOKUP)
		return in->header.opcode == FUSE_WRITE || in->traits & REQUEST_CLOSES;
	const struct dentry *entry = dentry_find(fs->inodes, inode, in->name);
	return find_mount_point(fs->server->mount_points, inode, in->name, false) != NULL ||
	       (entry != NULL &&
	        (entry->mount != NULL || (entry->inode != NULL && S_ISDIR(entry->inode->status.stx_mode))));
}

static int refuse_write(struct filesystem *fs, struct request *request, const struct write_args *in)
{
	drop_refused_data(fs, request->inode);
	if (in->is_acknowledged)
		return NO_RESPONSE;
	if (!in->is_write_back)
		return EIO;
	/* The kernel would report a failed write-back to whichever command closes the file next. */
	struct fuse_write_out *out = init_response(request, sizeof *out);
	out->size = in->size;
	return 0;
}

/* Nothing changes through the system mount, even in a working directory. */
static int refuse_system_change(struct filesystem *fs, struct request *request)
{
	if (request->header->opcode == FUSE_WRITE)
		drop_refused_data(fs, request->inode);
	return EROFS;
}

static int run_unless_fenced(struct filesystem *fs, struct request *request, struct decoded_request *in)
{
	if (in->traits & REQUEST_HARMLESS)
		return run_handler(fs, request, in);
	if (fs->is_system_mount && (in->traits & REQUEST_CHANGES || in->header.opcode == OPCODE_TMPFILE))
		return refuse_system_change(fs, request);
	if (!begin_change(fs->server, request->command, &in->header))
		return in->header.opcode == FUSE_WRITE ? refuse_write(fs, request, &in->write) : EIO;
	int result = run_with_journal(fs, request, in);
	end_change(fs->server, request->command);
	return result;
}

static int run_if_admitted(struct filesystem *fs, struct request *request, struct decoded_request *in)
{
	/* FORGET may overtake a RELEASE (request-order.c), whose locks must still end. */
	if (request->inode == NULL && in->header.opcode != FUSE_RELEASE)
		return ESTALE;
	/* A handle's ID is that of the request that opened it, so no later request may have that ID. */
	if (map_get(&fs->handles->by_id, in->header.unique) != NULL)
		return EINVAL;
	if (fs->server->is_suspended && !is_always_served(fs, request->inode, in))
		return EACCES;
	return request->inode != NULL && request->inode->mount_point != NULL
	               ? handle_mount_point_request(fs, request, in->name)
	               : run_unless_fenced(fs, request, in);
}

bool dispatch_request(struct filesystem *fs, struct request *request, struct decoded_request *in)
{
	fs->descriptors->needs_release = true;
	fs->descriptors->offload_count -= request->is_resumed;
	/* Read pending inotify events first, so that another process's change is not attributed to this request. */
	handle_local_changes(fs);
	limit_dentries(fs);
	fs->is_system_mount = (in->header.unique & SYSTEM_MOUNT_BIT) != 0;
	request->inode = get_inode(fs, in->header.nodeid);
	request->out = fs->response;
	fs->refusal->action = NULL;
	int error = in->error != 0 ? in->error : run_if_admitted(fs, request, in);
	if (error == SUSPENDED)
		return false;
	bool is_denied = error == EACCES || error == EPERM || error == EROFS;
	if (is_denied && !stop_refused_recipe(fs, request, in, error))
		report_refusal(fs, request->command);
	/* The kernel may now repeat its lookup, so the node must first learn of the local process's new name. */
	if (error == EEXIST || error == ESTALE)
		handle_local_changes(fs);
	if (error != NO_RESPONSE && in->header.opcode != OPCODE_LIST && !(in->traits & REQUEST_WRITE_BEHIND))
		send_response(fs->server, &in->header, error, request->out, request->out_length);
	return true;
}
