/* Detects that a program or library has new content, from its events, status and block hashes. */
#include "program-changes.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "memory.h"
#include "server/cache/invalidation.h"
#include "server/cache/watches.h"
#include "server/commands/commands.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"
#include "server/tree/descriptor-cache.h"
#include "server/tree/open-inode.h"

/* The size of the largest program that is compared with its hashes, because other requests wait meanwhile. */
enum { HASHED_BYTES_MAX = 32 * 1024 * 1024 };

/* Opens a file for reading, without changing its atime or leaving its filesystem busy. Returns -1 on failure. */
static int open_unobtrusively(struct filesystem *fs, struct inode *inode)
{
	bool was_open = inode->descriptor >= 0;
	if (open_inode(fs, inode) != 0)
		return -1;
	int descriptor = open(proc_fd_path(inode).text, O_RDONLY | O_NOATIME | O_NONBLOCK | O_CLOEXEC);
	if (!was_open)
		inode_close_descriptor(fs->inodes, &inode->descriptor);
	return descriptor;
}

void record_program_use(struct filesystem *fs, struct inode *inode)
{
	/* The node opens a cached library without a request, but the file needs a descriptor in case it is replaced. */
	if (may_be_program(inode) && is_released_when_idle(fs, inode))
		set_inode_hints(fs, inode, inode->remote.hints | HINT_REPORT_OPEN);
}

static void *shorten_hash(const uint8_t hash[HASH_BYTES])
{
	void *prefix;
	memcpy(&prefix, hash, sizeof prefix);
	return prefix;
}

void record_block_hash(struct filesystem *fs, struct inode *inode, uint64_t index,
                       const uint8_t hash[HASH_BYTES])
{
	/* Only its owner can set a file's mtime alone. */
	if (may_be_program(inode) && can_detect_writers(fs, inode) &&
	    inode->status.stx_size <= HASHED_BYTES_MAX &&
	    map_get(&inode->program.block_hashes, index) == NULL)
		map_put(&inode->program.block_hashes, index, shorten_hash(hash));
}

static bool matches_block_hashes(struct filesystem *fs, struct inode *inode)
{
	int descriptor = open_unobtrusively(fs, inode);
	if (descriptor < 0)
		return false;
	uint8_t *block = allocate(1, BLOCK_BYTES), hash[HASH_BYTES];
	bool is_match = true;
	for (uint64_t i = 0; is_match && i < inode->program.block_hashes.count; i += 1) {
		ssize_t length = pread(descriptor, block, BLOCK_BYTES, (off_t)(i * BLOCK_BYTES));
		hash_bytes(block, length < 0 ? 0 : (size_t)length, hash);
		is_match = shorten_hash(hash) == map_get(&inode->program.block_hashes, i);
	}
	free(block);
	close(descriptor);
	return is_match;
}

static bool has_new_content(struct filesystem *fs, struct inode *inode, const struct statx *current,
                            uint32_t mask)
{
	const struct statx *cached = &inode->status;
	bool has_new_mtime = !is_same_time(&cached->stx_mtime, &current->stx_mtime);
	if (cached->stx_size != current->stx_size)
		return true;
	/* `touch -m` causes the same events and timestamps as a write. */
	if (current->stx_size > 0 &&
	    inode->program.block_hashes.count == count_file_blocks(current->stx_size))
		return (mask & IN_MODIFY || has_new_mtime) && !matches_block_hashes(fs, inode);
	/* touch(1) sets both times alike. Its event may not have been read yet. */
	bool is_touched = mask & IN_ATTRIB || is_same_time(&current->stx_mtime, &current->stx_atime);
	return mask & IN_MODIFY || (has_new_mtime && !is_touched);
}

void report_if_overwritten(struct filesystem *fs, struct inode *inode, const struct statx *current,
                           uint32_t mask)
{
	inode->program.was_program = may_be_program(inode);
	if (has_new_content(fs, inode, current, mask))
		report_program_change(fs, inode);
}

void report_program_change(struct filesystem *fs, struct inode *inode)
{
	char path[PATH_MAX];
	map_clear(&inode->program.block_hashes);
	/* After one report, no process can run the file until the node has asked about it again. */
	if (!may_be_program(inode) || (inode->program.is_change_reported && !inode->remote.is_cached))
		return;
	if (!inode_path(inode, path))
		strcpy(path, "a removed program");
	struct changed_program program = {inode->nodeid, inode->status.stx_ino};
	fs->server->pending_program_changes += 1;
	send_message(fs->server->output, MESSAGE_PROGRAM_CHANGED, &program, sizeof program, path,
	             strlen(path) + 1);
	invalidate_inode(fs, inode);
	inode->program.is_change_reported = true;
}

bool on_program_killed(struct server *server, const uint32_t *id, size_t length)
{
	if (length == 0) {
		server->pending_program_changes -= server->pending_program_changes > 0;
		return true;
	}
	if (length < sizeof *id)
		return false;
	struct command *command = acquire_command(server->commands, *id);
	fail_command(
		command,
		"%.*s changed while it was running, so it was killed; replace programs with mv or install "
		"instead of overwriting them",
		(int)(length - sizeof *id), (const char *)(id + 1));
	release_command(command);
	return true;
}
