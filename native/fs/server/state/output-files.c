/* Limits the growth of an output file while its own command reads it. */
#include "output-files.h"

#include "server/cache/invalidation.h"
#include "server/inodes/file-status.h"

/* The slack in the limit on a file's growth. It exceeds the output that can be on its way when the file is opened. */
enum { GROWTH_SLACK_BYTES = 2 * 1024 * 1024 };

static struct output_file *find_output_file(struct command *command, const struct statx *status)
{
	for (struct output_file *each = command->output_files; each < command->output_files + 2; each += 1)
		if (each->inode_number == status->stx_ino && each->device == device_of(status))
			return each;
	return NULL;
}

bool check_output_read(struct filesystem *fs, struct command *command, struct inode *inode,
                       bool is_new_reader)
{
	char path[PATH_MAX] = "";
	struct output_file *file = find_output_file(command, &inode->status);
	if (file == NULL)
		return true;
	inode_path(inode, path);
	if (file->limit_bytes == 0)
		notify_command(
			command,
			"the command reads its own output file, %s, which may then contain a copy of itself",
			path);
	if (file->limit_bytes == 0 || is_new_reader)
		file->limit_bytes = 2 * inode->status.stx_size + GROWTH_SLACK_BYTES;
	set_inode_hints(fs, inode, inode->remote.hints | HINT_FORWARD_OPEN);
	if (inode->status.stx_size < file->limit_bytes)
		return true;
	if (!atomic_exchange(&file->is_refused, true))
		fail_command(
			command,
			"%s keeps growing while the command reads it; redirect the output to another file",
			path);
	return false;
}
