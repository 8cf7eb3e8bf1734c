/*
 * Stops a recipe command when it is refused something that it could do on the local node, so that the agent can
 * rerun it there (decision 49). The exit status would not reveal that, because a recipe may ignore the error.
 */
#include "recipe-refusals.h"

#include <errno.h>
#include <fnmatch.h>
#include <string.h>
#include <unistd.h>

#include "server/access/policy-control.h"
#include "server/commands/fence.h"
#include "server/protocol/control.generated.h"
#include "server/runtime/output.h"
#include "server/tree/open-inode.h"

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

/* The request's inode is the file itself, or the directory of the name that would change. */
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

/* The system mount has no handles, so a write-back of mapped pages could come from any command. */
static void stop_all_commands(struct server *server, const char *path)
{
	struct buffer ids = {0};
	struct command *each;
	pthread_mutex_lock(&server->commands->lock);
	for (size_t cursor = 0; (each = map_next(&server->commands->by_id, &cursor)) != NULL;)
		buffer_append(&ids, &each->id, sizeof each->id);
	pthread_mutex_unlock(&server->commands->lock);
	for (uint32_t id; buffer_length(&ids) > 0; buffer_consume(&ids, sizeof id)) {
		memcpy(&id, buffer_front(&ids), sizeof id);
		each = acquire_command(server->commands, id);
		stop_command(server, each, ACTION_CHANGE, path);
		release_command(each);
	}
	buffer_free(&ids);
}

bool stop_refused_recipe(struct filesystem *fs, const struct request *request,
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
