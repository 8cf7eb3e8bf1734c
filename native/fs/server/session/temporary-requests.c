/* Finds the paths that a request changes, and updates their claims before and after it. */
#include "temporary-requests.h"

#include "journal-requests.h"
#include "server/access/pid-names.h"
#include "server/inodes/inode-table.h"
#include "server/inodes/paths.h"
#include "server/tree/open-inode.h"

/* Writes the path of an inode, or of a name in it. Returns false if it has none, and so cannot be shared. */
static bool find_path(struct filesystem *fs, struct inode *inode, const char *name, char path[PATH_BYTES])
{
	if (inode == NULL || open_inode(fs, inode) != 0)
		return false;
	return name != NULL ? entry_path(inode, name, path) : inode_path(inode, path);
}

int run_with_claims(struct filesystem *fs, struct request *request, struct decoded_request *in)
{
	char paths[2][PATH_BYTES];
	size_t count = find_path(fs, request->inode, in->name, paths[0]) ? 1 : 0;
	bool is_rename = in->header.opcode == FUSE_RENAME || in->header.opcode == FUSE_RENAME2;
	if (is_rename && find_path(fs, inode_find(fs->inodes, in->rename.new_directory), in->rename.new_name,
	                           paths[count]))
		count += 1;
	int result = 0;
	for (size_t i = 0; result == 0 && i < count; i += 1)
		result = claim_pid_names(fs->server, request->command, paths[i], &in->lineage);
	if (result == 0)
		result = run_with_journal(fs, request, in);
	/* This also covers a creation that has failed. */
	for (size_t i = 0; in->name != NULL && i < count; i += 1)
		release_removed_name(fs->server, paths[i]);
	return result;
}
