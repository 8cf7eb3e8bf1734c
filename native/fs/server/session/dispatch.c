/*
 * Decides whether a request may run in the server's current state, runs it, and responds.
 *
 * Stops a recipe command when it is refused something that it could do on the local node, so that the agent can
 * rerun it there (decision 13). The exit status would not reveal that, because a recipe may ignore the error.
 */
#include "dispatch.h"

#include <errno.h>
#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#include "journal-requests.h"
#include "server/access/policy-control.h"
#include "server/cache/invalidation.h"
#include "server/cache/watches.h"
#include "server/coherence/eviction.h"
#include "server/coherence/local-changes.h"
#include "server/commands/commands.h"
#include "server/operations/handlers.h"
#include "server/operations/lookup.h"
#include "server/protocol/control.generated.h"
#include "server/runtime/output.h"
#include "server/state/handles.h"
#include "server/tree/descriptor-cache.h"
#include "server/tree/mount-points.h"
#include "server/tree/open-inode.h"
#include "temporary-requests.h"

/* Caches that programs update in passing, and can do without. Python writes NAME.pyc.NUMBER and renames it. */
static const char *const optional_caches[] = {"*/__pycache__", "*/__pycache__/*.pyc.[0-9]*",
                                              "/var/cache/fontconfig*", NULL};

static bool is_optional_cache(const struct request *request, const char *path)
{
	const char *const *pattern = optional_caches;
	while (*pattern != NULL && fnmatch(*pattern, path, 0) != 0)
		pattern += 1;
	return *pattern != NULL && request->header->opcode != FUSE_RMDIR;
}

/*
 * Returns true if the local user could make this access directly. The request's inode is the file itself, or the
 * directory of the name that would change.
 */
static bool is_permitted_locally(const struct request *request, bool is_read)
{
	uint32_t opcode = request->header->opcode;
	if (access(proc_fd_path(request->inode).text, is_read ? R_OK : W_OK) == 0)
		return true;
	/* The owner needs no write permission to change the mode, the times or an ACL. */
	return errno == EACCES && (opcode == FUSE_SETATTR || opcode == FUSE_SETXATTR) &&
	       request->inode->status.stx_uid == geteuid();
}

static void stop_command(struct server *server, struct command *command, const char *action, const char *path)
{
	if (!command->is_running || command->fence != FENCE_NONE ||
	    atomic_exchange(&command->is_refused, true))
		return;
	send_to_agent(0, EVENT_REFUSED " %u %s %s", command->id, action, path);
	/* What the recipe does about the error could rule out a rollback. */
	fence_command(server, command, false);
}

/*
 * Stops every command because a change to `path` has been refused. The system mount has no handles, so a write-back
 * of mapped pages could come from any command.
 */
static void stop_all_commands(struct server *server, const char *path)
{
	struct buffer ids = {0};
	pthread_mutex_lock(&server->commands->lock);
	MAP_FOR_EACH (struct command, each, &server->commands->by_id)
		buffer_append(&ids, &each->id, sizeof each->id);
	pthread_mutex_unlock(&server->commands->lock);
	for (uint32_t id; buffer_length(&ids) > 0; buffer_consume(&ids, sizeof id)) {
		memcpy(&id, buffer_front(&ids), sizeof id);
		struct command *each = acquire_command(server->commands, id);
		stop_command(server, each, ACTION_CHANGE, path);
		release_command(each);
	}
	buffer_free(&ids);
}

/*
 * Fences a recipe command and tells the agent, if its request has failed only because it comes from a remote node.
 * `error` is EACCES, EPERM or EROFS. Call it before responding, so that the agent can discard the command's error
 * message. Returns true if the command is stopped.
 */
static bool stop_refused_recipe(struct filesystem *fs, const struct request *request,
                                const struct decoded_request *in, int error)
{
	char path[PATH_BYTES];
	struct command *command = request->command;
	const char *action = error == EROFS ? ACTION_CHANGE : fs->refusal->action;
	if (!fs->server->is_for_recipes || action == NULL || request->inode == NULL ||
	    request->inode->mount_point != NULL || open_inode(fs, request->inode) != 0)
		return false;
	if (error != EROFS)
		strcpy(path, fs->refusal->path);
	else if (in->name != NULL && in->header.opcode != FUSE_LOOKUP)
		entry_path(request->inode, in->name, path);
	else
		inode_path(request->inode, path);
	bool is_read = strcmp(action, "read") == 0;
	if (is_optional_cache(request, path) || !is_permitted_locally(request, is_read))
		return false;
	/* Many programs merely look for credentials, so a refused read alone is no reason to fail a build. */
	if (is_read && !is_journal_recording(command->journal))
		return false;
	if (in->traits & REQUEST_WRITE_BACK)
		stop_all_commands(fs->server, path);
	else
		stop_command(fs->server, command, action, path);
	return command->is_refused;
}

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

/* Fails a change with EROFS, because nothing changes through the system mount, even in a working directory. */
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
	int result =
		in->lineage.count > 0 ? run_with_claims(fs, request, in) : run_with_journal(fs, request, in);
	end_change(fs->server, request->command);
	return result;
}

static int run_if_admitted(struct filesystem *fs, struct request *request, struct decoded_request *in)
{
	/* FORGET may overtake a RELEASE (route.c), whose locks must still end. */
	if (request->inode == NULL && in->header.opcode != FUSE_RELEASE)
		return ESTALE;
	/* A handle's ID is that of the request that opened it, so no later request may have that ID. */
	if (map_get(&fs->handles->by_id, in->header.unique) != NULL)
		return EINVAL;
	if (fs->server->is_suspended && !is_always_served(fs, request->inode, in))
		return EACCES;
	return request->inode != NULL && request->inode->mount_point != NULL
	               ? handle_mount_point_request(fs, request, in->name, &in->read)
	               : run_unless_fenced(fs, request, in);
}

bool dispatch_request(struct filesystem *fs, struct request *request, struct decoded_request *in)
{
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
	report_watch_limit(fs->server, request->command);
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
