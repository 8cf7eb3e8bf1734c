/*
 * Reads, hashes and sends a file's blocks (blocks.h). Hashes are computed each time. Remembering them by timestamp
 * would be wrong after a write through a mapping, or within one tick of the clock.
 */
#include "file-blocks.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "file-read.h"
#include "server/coherence/local-changes.h"
#include "server/coherence/program-changes.h"
#include "server/inodes/inode-table.h"
#include "server/runtime/output.h"
#include "server/tree/open-inode.h"

/* A request handles this many blocks per turn, and then lets the worker's other tasks run. */
enum { TURN_BLOCKS = DATA_BYTES_MAX / BLOCK_BYTES };

static uint32_t limit_count(uint32_t count, uint64_t limit)
{
	return count < limit ? count : (uint32_t)limit;
}

struct message_label label_content(enum message_type type, uint32_t command, uint64_t nodeid,
                                   const struct fetch_in *in)
{
	return (struct message_label){type, in->flags & FETCH_AHEAD ? ~command : command, nodeid};
}

static void send_hashes(struct filesystem *fs, struct inode *inode, const struct file_blocks *blocks)
{
	uint8_t rest[TURN_BLOCKS * HASH_BYTES + PATH_MAX];
	char *path = (char *)rest + blocks->count * HASH_BYTES;
	for (size_t i = 0; i < blocks->count; i += 1) {
		hash_bytes((const uint8_t *)fs->response + i * BLOCK_BYTES,
		           get_block_length(blocks->file_bytes, blocks->first_block + i),
		           rest + i * HASH_BYTES);
		record_block_hash(fs, inode, blocks->first_block + i, rest + i * HASH_BYTES);
	}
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
	uint32_t count = limit_count(in->hash_count > in->content_count ? in->hash_count : in->content_count,
	                             TURN_BLOCKS);
	size_t length = count == 0 ? 0
	                           : (count - 1) * (size_t)BLOCK_BYTES +
	                                     get_block_length(blocks.file_bytes, in->first_block + count - 1);
	ssize_t read_length = read_fully(descriptor, fs->response, length, in->first_block * BLOCK_BYTES);
	if (read_length != (ssize_t)length)
		return read_length < 0 ? errno : EAGAIN;
	push_attributes_after_read(fs, inode, descriptor);
	blocks.count = limit_count(in->hash_count, count);
	if (blocks.count > 0 || count == 0)
		send_hashes(fs, inode, &blocks);
	blocks.count = 1;
	for (size_t i = 0; i < limit_count(in->content_count, count); i += 1, blocks.first_block += 1)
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
	in->hash_count = limit_count(in->hash_count, remaining_count);
	in->content_count =
		file_bytes > in->file_bytes_max ? 0 : limit_count(in->content_count, remaining_count);
}

bool advance_fetch(struct fetch_in *in)
{
	in->first_block += TURN_BLOCKS;
	in->hash_count -= limit_count(in->hash_count, TURN_BLOCKS);
	in->content_count -= limit_count(in->content_count, TURN_BLOCKS);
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
