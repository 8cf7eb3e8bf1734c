/*
 * Reports overwritten programs and shared libraries to the remote node, which kills the processes that run them
 * (mount/running-programs.c). Locally, a running program cannot be overwritten (ETXTBSY), but the local kernel
 * does not know that the node runs it. The node would page in parts of the new version.
 */
#include <elf.h>
#include <fcntl.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "commands.h"
#include "filesystem.h"
#include "hash.h"

/* A larger program is not hashed, because that would delay its first start noticeably. */
enum { HASHED_BYTES_MAX = 32 * 1024 * 1024 };

bool may_be_program(const struct inode *inode)
{
	return S_ISREG(inode->cached_attributes.stx_mode) &&
	       (inode->was_program || inode->cached_attributes.stx_mode & 0111 ||
	        (inode->dentries != NULL && strstr(inode->dentries->name, ".so") != NULL));
}

/* Opens a file for reading, without changing its atime or leaving its filesystem busy. Returns -1 on failure. */
static int open_unobtrusively(struct filesystem *fs, struct inode *inode)
{
	bool was_open = inode->descriptor >= 0;
	if (open_inode(fs, inode) != 0)
		return -1;
	int descriptor = open(proc_fd_path(inode).text, O_RDONLY | O_NOATIME | O_NONBLOCK | O_CLOEXEC);
	if (!was_open)
		inode_close_descriptor(&fs->inodes, &inode->descriptor);
	return descriptor;
}

/* Returns a hash of the first `size` bytes of an ELF file, or 0 if it is none or cannot be read. */
static uint64_t hash_program(struct filesystem *fs, struct inode *inode, uint64_t size)
{
	/* Each block is hashed together with the hash of the blocks before it. */
	uint8_t bytes[HASH_BYTES + 64 * 1024] = {0}, *block = bytes + HASH_BYTES;
	int descriptor = open_unobtrusively(fs, inode);
	if (descriptor < 0)
		return 0;
	bool is_valid =
		pread(descriptor, block, SELFMAG, 0) == SELFMAG && memcmp(block, ELFMAG, SELFMAG) == 0;
	for (uint64_t offset = 0; is_valid && offset < size;) {
		ssize_t length = pread(descriptor, block, sizeof bytes - HASH_BYTES, (off_t)offset);
		if ((is_valid = length > 0))
			hash_bytes(bytes, HASH_BYTES + (size_t)length, bytes);
		offset += (uint64_t)length;
	}
	close(descriptor);
	uint64_t hash;
	memcpy(&hash, bytes, sizeof hash);
	return is_valid ? hash : 0;
}

void record_program_use(struct filesystem *fs, struct inode *inode)
{
	const struct statx *cached = &inode->cached_attributes;
	if (!may_be_program(inode))
		return;
	/* The node opens a cached library without a request, but the file needs a descriptor in case it is replaced. */
	if (is_released_when_idle(fs, inode))
		set_inode_hints(fs, inode, inode->hints | HINT_REPORT_OPEN);
	/* Only its owner can set a file's mtime alone. */
	if (inode->is_hashed || inode->handles != NULL || cached->stx_size > HASHED_BYTES_MAX ||
	    !can_detect_writers(fs, inode))
		return;
	struct statx after;
	uint64_t hash = hash_program(fs, inode, cached->stx_size);
	bool is_current = hash != 0 && stat_file(inode->descriptor, "", &after) == 0 &&
	                  is_same_time(&after.stx_ctime, &cached->stx_ctime);
	inode->program_hash = is_current ? hash : 0;
	inode->is_hashed = true;
}

static bool has_new_content(struct filesystem *fs, struct inode *inode, const struct statx *current,
                            uint32_t mask)
{
	const struct statx *cached = &inode->cached_attributes;
	bool has_new_mtime = !is_same_time(&cached->stx_mtime, &current->stx_mtime);
	if (cached->stx_size != current->stx_size)
		return true;
	/* `touch -m` causes the same events and timestamps as a write. */
	if (inode->is_hashed && inode->program_hash != 0)
		return (mask & IN_MODIFY || has_new_mtime) &&
		       hash_program(fs, inode, current->stx_size) != inode->program_hash;
	/* touch(1) sets both times alike. Its event may not have been read yet. */
	bool is_touched = mask & IN_ATTRIB || is_same_time(&current->stx_mtime, &current->stx_atime);
	return mask & IN_MODIFY || (has_new_mtime && !is_touched);
}

void report_if_overwritten(struct filesystem *fs, struct inode *inode, const struct statx *current,
                           uint32_t mask)
{
	inode->was_program = may_be_program(inode);
	if (has_new_content(fs, inode, current, mask))
		report_program_change(fs, inode);
}

void report_program_change(struct filesystem *fs, struct inode *inode)
{
	char path[PATH_MAX];
	inode->is_hashed = false;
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
