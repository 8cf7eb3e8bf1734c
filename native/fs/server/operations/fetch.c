/*
 * Serves a fetch in turns, so that a large file does not hold up the worker.
 *
 * Readahead across files. Programs such as grep, tar and cp read a directory's files in listing order. So when
 * the node first asks for a file, the file server pushes the next files, that is, sends them unrequested. The
 * "window" is the number of files to push. It starts small and grows while access stays sequential, also
 * from one directory to the next.
 *
 * Compilers, git and shell patterns go through a directory in another order. Content would then often be wasted,
 * but hashes are small. So if the node expects to have the content, it gets the hashes of a file's neighbors.
 *
 * Once watches or dentries run short, only access that has proven sequential gets readahead.
 */
#include "fetch.h"

#include <errno.h>
#include <sys/param.h>
#include <unistd.h>

#include "file-blocks.h"
#include "file-read.h"
#include "server/cache/invalidation.h"
#include "server/cache/watch-budget.h"
#include "server/coherence/eviction.h"
#include "server/coherence/remote-changes.h"
#include "server/coherence/watch-eviction.h"
#include "server/inodes/inode.h"
#include "server/runtime/output.h"

enum {
	WINDOW_FILES_MAX = 256,
	/* The byte budget per file in the window. One file may use more than its share. */
	BYTES_PER_FILE = 16 * 1024,
	WINDOW_BYTES_MAX = 512 * 1024,
	/* The number of files that must have been read out of order before neighbors are pushed. */
	SCATTERED_HITS_MIN = 3,
	/* The limits on how many neighbors are pushed at once, their size, and the dentries to search for them. */
	NEIGHBORS_MAX = 64,
	NEIGHBOR_BYTES_MAX = 64 * 1024,
	NEIGHBOR_DISTANCE_MAX = 1024,
};

/*
 * Returns the next dentry in listing order. It is the previous element of the `children` list, because new
 * dentries are added at the front.
 */
static struct dentry *next_listed(const struct dentry *entry)
{
	return entry->siblings.previous;
}

static bool is_worth_pushing(const struct inode *inode)
{
	if (inode == NULL || !S_ISREG(inode->status.stx_mode) || inode->handles != NULL)
		return false;
	if (inode->remote.has_content)
		return needs_revalidation(inode);
	return inode->status.stx_size > 0 && !(inode->remote.hints & HINT_PRIVATE);
}

/* Returns true if no unread file comes shortly before this one in listing order. */
static bool is_first_unread(const struct dentry *entry)
{
	for (unsigned i = 0; i < NEIGHBOR_DISTANCE_MAX && (entry = entry->siblings.next) != NULL; i += 1)
		if (is_worth_pushing(entry->inode))
			return false;
	return true;
}

/* Returns the next file in listing order that is worth pushing, or NULL if there is none nearby. */
static const struct dentry *find_next_unread(const struct dentry *entry)
{
	for (unsigned i = 0; i < NEIGHBOR_DISTANCE_MAX && (entry = next_listed(entry)) != NULL; i += 1)
		if (is_worth_pushing(entry->inode))
			return entry;
	return NULL;
}

/* Sends what the node needs in order to read a small file without a request. Returns false on failure. */
static bool push_or_revalidate(struct filesystem *fs, struct inode *inode, uint32_t command,
                               enum push_kind kind)
{
	revalidate_content(fs, inode);
	if (!inode->remote.has_content)
		return push_small_file(fs, inode, command, kind);
	push_attributes(fs, inode);
	return true;
}

static void push_window(struct filesystem *fs, const struct dentry *entry, uint32_t command,
                        enum push_kind kind)
{
	struct inode *directory = entry->directory;
	uint64_t bytes_left = (uint64_t)directory->readahead.window * BYTES_PER_FILE;
	if (bytes_left > WINDOW_BYTES_MAX)
		bytes_left = WINDOW_BYTES_MAX;
	for (unsigned pushed_count = 0; (entry = find_next_unread(entry)) != NULL;) {
		struct inode *next = entry->inode;
		uint64_t size = next->status.stx_size;
		if (pushed_count == directory->readahead.window || size > bytes_left ||
		    !push_or_revalidate(fs, next, command, kind)) {
			directory->readahead.next = next->nodeid;
			return;
		}
		bytes_left -= size;
		pushed_count += 1;
	}
	fs->readahead->window = directory->readahead.window > 1 ? directory->readahead.window : 0;
	fs->readahead->command = command;
}

static void push_neighbors(struct filesystem *fs, const struct dentry *entry, uint32_t command)
{
	const struct dentry *sides[] = {entry, entry};
	for (unsigned i = 0, pushed_count = 0; i < 2 * NEIGHBOR_DISTANCE_MAX && pushed_count < NEIGHBORS_MAX;
	     i += 1) {
		const struct dentry **side = &sides[i % 2];
		if (*side != NULL)
			*side = i % 2 == 0 ? next_listed(*side) : (*side)->siblings.next;
		struct inode *inode = *side == NULL ? NULL : (*side)->inode;
		if (!is_worth_pushing(inode) || inode->status.stx_size > NEIGHBOR_BYTES_MAX)
			continue;
		push_or_revalidate(fs, inode, command, PUSH_HASHES);
		pushed_count += 1;
	}
}

static bool has_spare_capacity(const struct filesystem *fs)
{
	return has_spare_watches(fs->server->watch_budget) && count_listable_names(fs, true) > 0;
}

void push_readahead(struct filesystem *fs, const struct inode *inode, uint32_t command, bool has_content)
{
	/* Only a file with a watch is pushed. */
	if (inode->dentries.first == NULL || inode->watch.id < 0)
		return;
	struct inode *directory = inode->dentries.first->directory;
	unsigned window = directory->readahead.next == inode->nodeid ? 4 * directory->readahead.window : 1;
	if (window == 1 && fs->readahead->window > 0 && fs->readahead->command == command &&
	    is_first_unread(inode->dentries.first))
		window = fs->readahead->window;
	bool is_sequential = window > 1;
	if (!is_sequential)
		fs->readahead->window = 0;
	directory->readahead.window = window < WINDOW_FILES_MAX ? window : WINDOW_FILES_MAX;
	directory->readahead.next = 0;
	if (!is_sequential && !has_spare_capacity(fs)) {
		const struct dentry *next = find_next_unread(inode->dentries.first);
		directory->readahead.next = next != NULL ? next->inode->nodeid : 0;
		return;
	}
	if (!is_sequential && !has_content &&
	    ++directory->readahead.scattered_hit_count >= SCATTERED_HITS_MIN)
		push_neighbors(fs, inode->dentries.first, command);
	else
		push_window(fs, inode->dentries.first, command,
		            has_content ? PUSH_CONTENT : PUSH_LIKELY_HASHES);
}

/*
 * Queues the response to a fetch. The response follows the content in its flow, but a change to the file need not
 * wait for it.
 */
static void respond_after_blocks(struct output *output, const struct fuse_in_header *header,
                                 const struct fetch_in *in)
{
	struct fuse_out_header out = {sizeof out, 0, header->unique};
	send_content(output, label_content(MESSAGE_RESPONSE, header->pid, 0, in), &out, sizeof out, "", 0);
}

int do_fetch(struct filesystem *fs, struct request *request, struct fetch_in *in)
{
	const struct fuse_in_header *header = request->header;
	struct inode *inode = request->inode;
	int descriptor = in->flags & FETCH_SPECULATIVE ? begin_speculative_read(fs, inode)
	                                               : begin_read(fs, request, 0);
	if (descriptor < 0)
		return errno;
	bool is_short_lived = !fs->is_system_mount && has_evicted_recently(fs);
	if (is_short_lived && in->flags == 0 && in->content_count > 0)
		in->hash_count = MIN(in->hash_count, in->content_count);
	struct file_blocks blocks = {.command = header->pid,
	                             .flags = is_short_lived ? BLOCKS_SHORT_LIVED : 0};
	limit_to_file(in, inode->status.stx_size);
	/* The next files go first, or the reader would ask for them while they are on their way. */
	if (in->first_block == 0 && in->hash_count > 0 && in->flags == 0)
		push_readahead(fs, inode, header->pid, in->content_count > 0);
	int error = send_blocks(fs, inode, descriptor, in, blocks);
	close(descriptor);
	if (error != 0)
		return error;
	if (advance_fetch(in)) {
		post_task(fs, &request->task);
		return SUSPENDED;
	}
	respond_after_blocks(fs->server->output, header, in);
	return NO_RESPONSE;
}
