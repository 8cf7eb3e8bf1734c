/*
 * Reports overwritten programs and shared libraries to the remote node, which kills the processes that run them
 * (mount/running-programs.c). Locally, a running program cannot be overwritten (ETXTBSY), but the local kernel
 * does not know that the node runs it. The node would page in parts of the new version.
 */
#include <string.h>
#include <sys/inotify.h>

#include "commands.h"
#include "filesystem.h"

bool may_be_program(const struct inode *inode)
{
	return S_ISREG(inode->cached_attributes.stx_mode) &&
	       (inode->was_program || inode->cached_attributes.stx_mode & 0111 ||
	        (inode->dentries != NULL && strstr(inode->dentries->name, ".so") != NULL));
}

static bool has_new_content(const struct statx *cached, const struct statx *current, uint32_t mask)
{
	/* touch(1) sets both times alike. Its event may not have been read yet. */
	bool is_touched = mask & IN_ATTRIB || is_same_time(&current->stx_mtime, &current->stx_atime);
	return mask & IN_MODIFY || cached->stx_size != current->stx_size ||
	       (!is_same_time(&cached->stx_mtime, &current->stx_mtime) && !is_touched);
}

void report_if_overwritten(struct filesystem *fs, struct inode *inode, const struct statx *current,
                           uint32_t mask)
{
	inode->was_program = may_be_program(inode);
	if (has_new_content(&inode->cached_attributes, current, mask))
		report_program_change(fs, inode);
}

void report_program_change(struct filesystem *fs, struct inode *inode)
{
	char path[PATH_MAX];
	/* After one report, no process can run the file until the node has asked about it again. */
	if (!may_be_program(inode) || (inode->is_change_reported && !inode->is_cached_remotely))
		return;
	if (!inode_path(inode, path))
		strcpy(path, "a removed program");
	struct changed_program program = {inode->nodeid, inode->cached_attributes.stx_ino};
	fs->server->pending_program_changes += 1;
	send_message(fs->server, MESSAGE_PROGRAM_CHANGED, &program, sizeof program, path, strlen(path) + 1);
	invalidate_inode(fs, inode);
	inode->is_change_reported = true;
}

bool on_program_killed(struct server *server, const uint32_t *id, size_t length)
{
	if (length == 0) {
		server->pending_program_changes -= server->pending_program_changes > 0;
		return true;
	}
	if (length < sizeof *id)
		return false;
	struct command *command = acquire_command(server, *id);
	fail_command(
		command,
		"%.*s changed while it was running, so it was killed; replace programs with mv or install "
		"instead of overwriting them",
		(int)(length - sizeof *id), (const char *)(id + 1));
	release_command(command);
	return true;
}
