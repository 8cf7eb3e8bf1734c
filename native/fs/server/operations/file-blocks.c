/*
 * Reads, hashes and sends a file's blocks (blocks.h).
 *
 * The file servers of an agent share the hashes of system files. The agent passes each the same two descriptors: a
 * memfd with a direct-mapped table, and an inotify instance whose events nobody reads. Neither needs a disk, or has
 * a name that another user could open.
 */
#include "file-blocks.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <unistd.h>

#include "file-read.h"
#include "server/cache/invalidation.h"
#include "server/cache/watch-budget.h"
#include "server/coherence/local-changes.h"
#include "server/coherence/program-changes.h"
#include "server/inodes/inode-table.h"
#include "server/tree/open-inode.h"

enum {
	/* The number of blocks that a request handles per turn, before it lets the worker's other tasks run. */
	TURN_BLOCKS = DATA_BYTES_MAX / BLOCK_BYTES,
	TABLE_DESCRIPTOR = 4,
	INOTIFY_DESCRIPTOR = 5,
	/* The capacity of the table of shared hashes, which is a sparse file of at most 12 MiB. */
	TABLE_ENTRIES = 128 * 1024,
	/*
	 * The size from which a file's hashes are shared. Hashing a smaller one costs little more than its watch and
	 * its entry.
	 */
	SHARED_BYTES_MIN = 16 * 1024,
	/* How long to wait for a server that may have been stopped while it holds an entry's lock. */
	LOCK_TIMEOUT_MS = 200,
};

/* An entry of the table, without padding. The checksum covers the other fields, so a torn entry is a miss. */
struct shared_hash {
	int64_t version;
	struct statx_timestamp ctime;
	uint64_t index;
	uint8_t hash[HASH_BYTES];
	uint8_t checksum[HASH_BYTES];
};

struct message_label label_content(enum message_type type, uint32_t command, uint64_t nodeid,
                                   const struct fetch_in *in)
{
	return (struct message_label){type, in->flags & FETCH_AHEAD ? ~command : command, nodeid};
}

/*
 * Returns a system file's version, or -1 if its hashes are not shared. Timestamps miss writes through a mapping, so
 * the version is a one-shot watch: every server gets the same watch descriptor until the file is written or a writer
 * closes it. The ctime covers a write whose event is still to come.
 */
static int get_shared_version(const struct filesystem *fs, const struct inode *inode)
{
	const struct statx *status = &inode->status;
	/* Unlike installed software, root's data files may stay mapped for writing. */
	bool is_software = fs->is_system_mount || (may_be_program(inode) && getuid() != 0);
	bool is_protected = status->stx_uid == 0 && !(status->stx_mode & (S_IWGRP | S_IWOTH));
	/* The agent's seal tells the table from any other file that has its number. */
	if (!is_software || !is_protected || inode->watch.id < 0 || status->stx_size < SHARED_BYTES_MIN ||
	    has_young_ctime(inode) ||
	    (fcntl(TABLE_DESCRIPTOR, F_GET_SEALS) & (F_SEAL_SHRINK | F_SEAL_SEAL)) != F_SEAL_SHRINK)
		return -1;
	int watch = inotify_add_watch(INOTIFY_DESCRIPTOR, proc_fd_path(inode).text,
	                              IN_MODIFY | IN_CLOSE_WRITE | IN_ONESHOT | IN_MASK_ADD);
	/* The kernel numbers watches in order of creation, so this bounds their count. */
	if (watch <= (int)(fs->server->watch_budget->watch_share / 16))
		return watch;
	inotify_rm_watch(INOTIFY_DESCRIPTOR, watch);
	return -1;
}

/* Reads a block, and hashes it unless `hash` is NULL. Returns 0 or an errno value, like send_blocks. */
static int read_block(const struct inode *inode, int descriptor, uint64_t index, void *content, uint8_t *hash)
{
	size_t length = get_block_length(inode->status.stx_size, index);
	ssize_t read_length = read_fully(descriptor, content, length, index * BLOCK_BYTES);
	if (read_length != (ssize_t)length)
		return read_length < 0 ? errno : EAGAIN;
	if (hash != NULL)
		hash_bytes(content, length, hash);
	return 0;
}

/*
 * Hashes a block like read_block, but reads nothing if a server has already hashed this version of the block, or is
 * doing so.
 */
static int hash_once(const struct inode *inode, int descriptor, uint64_t index, void *content, uint8_t *hash,
                     int version)
{
	struct shared_hash entry = {.version = version, .ctime = inode->status.stx_ctime, .index = index},
			   stored = {0};
	/* A file's entries are adjacent. Fibonacci hashing keeps the files far apart. */
	uint64_t slot = ((uint64_t)(version * 0.618034 * TABLE_ENTRIES) + index) % TABLE_ENTRIES;
	/* The lock only avoids duplicate work. It belongs to the process, so it ends if that is killed. */
	struct flock lock = {.l_type = F_WRLCK, .l_start = (off_t)(slot * sizeof entry), .l_len = 1};
	for (int ms = 0; fcntl(TABLE_DESCRIPTOR, F_SETLK, &lock) < 0 && ms < LOCK_TIMEOUT_MS; ms += 1)
		usleep(1000);
	read_fully(TABLE_DESCRIPTOR, &stored, sizeof stored, slot * sizeof entry);
	memcpy(entry.hash, stored.hash, HASH_BYTES);
	hash_bytes(&entry, offsetof(struct shared_hash, checksum), entry.checksum);
	bool is_known = memcmp(&entry, &stored, sizeof entry) == 0;
	int error = is_known ? 0 : read_block(inode, descriptor, index, content, entry.hash);
	if (!is_known && error == 0) {
		hash_bytes(&entry, offsetof(struct shared_hash, checksum), entry.checksum);
		/* If this fails, the next server hashes the block again. */
		(void)!pwrite(TABLE_DESCRIPTOR, &entry, sizeof entry, lock.l_start);
	}
	lock.l_type = F_UNLCK;
	fcntl(TABLE_DESCRIPTOR, F_SETLK, &lock);
	memcpy(hash, entry.hash, HASH_BYTES);
	return error;
}

/* Sends a MESSAGE_HASHES. `rest` holds the hashes, and has room for a path after them. */
static void send_hashes(struct filesystem *fs, struct inode *inode, const struct file_blocks *blocks,
                        uint8_t *rest)
{
	char *path = (char *)rest + blocks->count * HASH_BYTES;
	for (size_t i = 0; i < blocks->count; i += 1)
		record_block_hash(fs, inode, blocks->first_block + i, rest + i * HASH_BYTES);
	if (open_inode(fs, inode) != 0 || !inode_path(inode, path))
		path[0] = '\0';
	send_message(fs->server->output, MESSAGE_HASHES, blocks, sizeof *blocks, rest,
	             blocks->count * HASH_BYTES + strlen(path) + 1);
}

int send_blocks(struct filesystem *fs, struct inode *inode, int descriptor, const struct fetch_in *in,
                struct file_blocks blocks)
{
	blocks.nodeid = inode->nodeid;
	blocks.request_count = fs->request_count;
	blocks.file_bytes = inode->status.stx_size;
	blocks.first_block = in->first_block;
	blocks.flags |= fs->is_system_mount ? BLOCKS_ON_SYSTEM_MOUNT : 0;
	uint32_t count = MIN(MAX(in->hash_count, in->content_count), TURN_BLOCKS);
	uint8_t hashes[TURN_BLOCKS * HASH_BYTES + PATH_MAX];
	int version = get_shared_version(fs, inode);
	size_t hashed_bytes = 0;
	for (size_t i = 0; i < count; i += 1) {
		uint8_t *content = (uint8_t *)fs->response + i * BLOCK_BYTES;
		uint8_t *hash = i < in->hash_count ? hashes + i * HASH_BYTES : NULL;
		uint64_t index = in->first_block + i;
		bool is_shared = version >= 0 && hash != NULL;
		int error = is_shared ? hash_once(inode, descriptor, index, content, hash, version) : 0;
		if (error == 0 && (!is_shared || i < in->content_count))
			error = read_block(inode, descriptor, index, content, NULL);
		if (error != 0)
			return error;
		hashed_bytes += hash != NULL && !is_shared ? get_block_length(blocks.file_bytes, index) : 0;
	}
	hash_each(fs->response, hashed_bytes, BLOCK_BYTES, hashes);
	push_attributes_after_read(fs, inode, descriptor);
	blocks.count = MIN(in->hash_count, count);
	if (blocks.count > 0 || count == 0)
		send_hashes(fs, inode, &blocks, hashes);
	blocks.count = 1;
	for (size_t i = 0; i < MIN(in->content_count, count); i += 1, blocks.first_block += 1)
		send_content(fs->server->output,
		             label_content(MESSAGE_BLOCK, blocks.command, inode->nodeid, in), &blocks,
		             sizeof blocks, (const uint8_t *)fs->response + i * BLOCK_BYTES,
		             get_block_length(blocks.file_bytes, blocks.first_block));
	return 0;
}

void limit_to_file(struct fetch_in *in, uint64_t file_bytes)
{
	uint64_t count = count_file_blocks(file_bytes);
	uint64_t remaining_count = in->first_block < count ? count - in->first_block : 0;
	in->hash_count = (uint32_t)MIN(in->hash_count, remaining_count);
	in->content_count =
		file_bytes > in->file_bytes_max ? 0 : (uint32_t)MIN(in->content_count, remaining_count);
}

bool advance_fetch(struct fetch_in *in)
{
	in->first_block += TURN_BLOCKS;
	in->hash_count -= MIN(in->hash_count, TURN_BLOCKS);
	in->content_count -= MIN(in->content_count, TURN_BLOCKS);
	return in->hash_count > 0 || in->content_count > 0;
}

/* Pushes one turn's worth of what `in` asks for. Returns false on failure. */
static bool push_blocks(struct filesystem *fs, struct inode *inode, struct fetch_in *in,
                        struct file_blocks blocks)
{
	int descriptor = begin_speculative_read(fs, inode);
	if (descriptor < 0)
		return false;
	limit_to_file(in, inode->status.stx_size);
	blocks.flags |= BLOCKS_PUSHED;
	int error = send_blocks(fs, inode, descriptor, in, blocks);
	close(descriptor);
	return error == 0;
}

bool push_small_file(struct filesystem *fs, struct inode *inode, uint32_t command, enum push_kind kind)
{
	struct fetch_in in = {0, TURN_BLOCKS, TURN_BLOCKS, kind == PUSH_CONTENT ? DATA_BYTES_MAX : 0, 0};
	struct file_blocks blocks = {.command = command,
	                             .flags = kind == PUSH_LIKELY_HASHES ? BLOCKS_LIKELY : 0};
	return push_blocks(fs, inode, &in, blocks);
}

/* What remains to be done of a push_file. */
struct push {
	uint64_t nodeid;
	bool is_system_mount;
	struct fetch_in rest;
};

static void run_push(struct filesystem *fs, void *argument)
{
	struct push *push = argument;
	handle_local_changes(fs);
	fs->is_system_mount = push->is_system_mount;
	struct inode *inode = inode_find(fs->inodes, push->nodeid);
	if (inode != NULL && !fs->server->is_suspended &&
	    push_blocks(fs, inode, &push->rest, (struct file_blocks){.flags = BLOCKS_LIKELY}) &&
	    advance_fetch(&push->rest))
		post_call(fs, run_push, push, sizeof *push);
}

void push_file(struct filesystem *fs, const struct inode *inode)
{
	struct push push = {inode->nodeid, fs->is_system_mount, {.hash_count = FETCH_BLOCKS_MAX}};
	post_call(fs, run_push, &push, sizeof push);
}
