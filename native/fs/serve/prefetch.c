/* Reports which files a command needs. */
#include "commands.h"
#include "filesystem.h"

void report_use(const struct command *command, const struct inode *inode)
{
	char path[PATH_MAX];
	if (command->is_running && !inode->is_created_remotely && inode_path(inode, path))
		queue_agent_event("used", command->id, path);
}
