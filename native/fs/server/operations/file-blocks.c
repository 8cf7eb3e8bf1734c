/*
 * Handles OPCODE_FETCH: sends the hashes and the content of a file's blocks (blocks.h).
 *
 * Hashes are computed each time. Remembering them by timestamp would be wrong after a write through a mapping,
 * or within one tick of the clock.
 */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "request.h"

/* A request handles this many blocks per turn, and then lets the worker's other tasks run. */
enum { TURN_BLOCKS = DATA_BYTES_MAX / BLOCK_BYTES };

static uint32_t limit_count(uint32_t count, uint64_t limit)
{
	return count < limit ? count : (uint32_t)limit;
}

/* Returns the label of a request's content. Content that is ahead of the reader gets a flow of its own. */
static struct message_label make_label(enum message_type type, uint32_t command, uint64_t nodeid,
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
	send_message(fs->server, MESSAGE_HASHES, blocks, sizeof *blocks, rest,
	             blocks->count * HASH_BYTES + strlen(path) + 1);
}

/*
 * Sends the first turn's worth of what `in` asks for, completing `blocks`. Returns 0 or an errno value, which is
 * EAGAIN if the file has just shrunk.
 */
static int send_blocks(struct filesystem *fs, struct inode *inode, int descriptor, const struct fetch_in *in,
                       struct file_blocks blocks)
{
	blocks.nodeid = inode->nodeid;
	blocks.request_count = fs->request_count;
	blocks.file_bytes = inode->cached_attributes.stx_size;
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
		send_content(fs->server, make_label(MESSAGE_BLOCK, blocks.command, inode->nodeid, in),
		             &blocks, sizeof blocks, (const uint8_t *)fs->response + i * BLOCK_BYTES,
		             get_block_length(blocks.file_bytes, blocks.first_block));
	return 0;
}

static void limit_to_file(struct fetch_in *in, uint64_t file_bytes)
{
	uint64_t count = count_file_blocks(file_bytes);
	uint64_t remaining_count = in->first_block < count ? count - in->first_block : 0;
	in->hash_count = limit_count(in->hash_count, remaining_count);
	in->content_count =
		file_bytes > in->file_bytes_max ? 0 : limit_count(in->content_count, remaining_count);
}

/* Changes a request to what remains after a turn. Returns false if nothing does. */
static bool advance(struct fetch_in *in)
{
	in->first_block += TURN_BLOCKS;
	in->hash_count -= limit_count(in->hash_count, TURN_BLOCKS);
	in->content_count -= limit_count(in->content_count, TURN_BLOCKS);
	return in->hash_count > 0 || in->content_count > 0;
}

/* Returns true for the requests that push_file makes. They get no response. */
static bool is_push(const struct fuse_in_header *header)
{
	return (header->unique & ~SYSTEM_MOUNT_BIT) == FETCH_REQUEST_BIT;
}

/* The response follows the content in its flow, but a change to the file need not wait for it. */
static void respond_after_blocks(struct filesystem *fs, const struct fuse_in_header *header,
                                 const struct fetch_in *in)
{
	struct fuse_out_header out = {sizeof out, 0, header->unique};
	send_content(fs->server, make_label(MESSAGE_RESPONSE, header->pid, 0, in), &out, sizeof out, "", 0);
}

int do_fetch(struct filesystem *fs, struct request *request)
{
	const struct fuse_in_header *header = request->header;
	struct fetch_in *in = (void *)(request->task->bytes + sizeof *header);
	struct inode *inode = request->inode;
	if (in->hash_count > FETCH_BLOCKS_MAX || in->content_count > FETCH_BLOCKS_MAX)
		return EINVAL;
	int descriptor = in->flags & FETCH_SPECULATIVE ? begin_speculative_read(fs, inode)
	                                               : begin_read(fs, request, 0);
	if (descriptor < 0)
		return is_push(header) ? NO_RESPONSE : errno;
	limit_to_file(in, inode->cached_attributes.stx_size);
	/* The next files go first, or the reader would ask for them while they are on their way. */
	if (in->first_block == 0 && in->hash_count > 0 && in->flags == 0)
		push_readahead(fs, inode, header->pid, in->content_count > 0);
	struct file_blocks blocks = {.command = header->pid,
	                             .flags = is_push(header) ? BLOCKS_PUSHED | BLOCKS_LIKELY : 0};
	int error = send_blocks(fs, inode, descriptor, in, blocks);
	close(descriptor);
	if (error == 0 && advance(in)) {
		post_task(fs, request->task);
		return SUSPENDED;
	}
	if (error == 0 && !is_push(header))
		respond_after_blocks(fs, header, in);
	return error == 0 || is_push(header) ? NO_RESPONSE : error;
}

bool push_small_file(struct filesystem *fs, struct inode *inode, uint32_t command, enum push_kind kind)
{
	int descriptor = begin_speculative_read(fs, inode);
	if (descriptor < 0)
		return false;
	struct fetch_in in = {0, TURN_BLOCKS, TURN_BLOCKS, kind == PUSH_CONTENT ? DATA_BYTES_MAX : 0, 0};
	limit_to_file(&in, inode->cached_attributes.stx_size);
	struct file_blocks blocks = {.command = command,
	                             .flags = BLOCKS_PUSHED |
	                                      (kind == PUSH_LIKELY_HASHES ? BLOCKS_LIKELY : 0)};
	int error = send_blocks(fs, inode, descriptor, &in, blocks);
	close(descriptor);
	return error == 0;
}

void push_file(struct filesystem *fs, const struct inode *inode, uint32_t command)
{
	struct {
		struct fuse_in_header header;
		struct fetch_in in;
	} request = {
		{.len = sizeof request,
	         .opcode = OPCODE_FETCH,
	         .unique = FETCH_REQUEST_BIT | (fs->is_system_mount ? SYSTEM_MOUNT_BIT : 0),
	         .nodeid = inode->nodeid,
	         .pid = command},
		{.hash_count = FETCH_BLOCKS_MAX, .flags = FETCH_AHEAD | FETCH_SPECULATIVE},
	};
	post_request(fs, create_task(fs->server, dispatch_request, &request, sizeof request));
}
