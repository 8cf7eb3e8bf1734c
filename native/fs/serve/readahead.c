/*
 * Readahead across files. Programs such as grep, tar and cp read a directory's files in listing order. So after
 * responding to a READ, the file server pushes the next files, that is, sends them unrequested. The "window" is
 * the number of files to push. It starts small and grows while access stays sequential.
 */
#include <fcntl.h>
#include <unistd.h>

#include "hash.h"
#include "request.h"

enum {
	WINDOW_FILES_MAX = 256,
	/* The byte budget per file in the window. One file may use more than its share. */
	BYTES_PER_FILE = 16 * 1024,
	WINDOW_BYTES_MAX = 512 * 1024,
};

/*
 * Returns the next dentry in listing order. It is the previous element of the `children` list, because new
 * dentries are added at the front.
 */
static struct dentry *next_listed(const struct dentry *entry)
{
	struct dentry *const *first = &entry->directory->children;
	return entry->pprev == first ? NULL : (void *)((char *)entry->pprev - offsetof(struct dentry, next));
}

/*
 * Pushes a file's content. With `is_hash_only`, pushes just its hash, which suffices if the content is in the
 * remote node's disk cache. Returns false if nothing was sent.
 */
static bool push_content(struct filesystem *fs, struct inode *inode, uint32_t command, bool is_hash_only)
{
	uint8_t hash[HASH_BYTES];
	uint8_t bytes[WINDOW_BYTES_MAX + 1];
	uint64_t size = inode->cached_attributes.stx_size;
	if (open_inode(fs, inode) != 0 || !may_prefetch(fs, inode) || !watch_inode(fs, inode))
		return false;
	int descriptor = open_file(fs, inode, O_RDONLY);
	ssize_t length = descriptor < 0 ? -1 : pread(descriptor, bytes, sizeof bytes, 0);
	if (descriptor >= 0)
		close(descriptor);
	if (length < 0 || (uint64_t)length != size)
		return false;
	inode->is_cached_remotely = true;
	struct pushed_content pushed = {inode->nodeid, fs->request_count};
	if (is_hash_only) {
		hash_bytes(bytes, size, hash);
		send_message(fs->server, MESSAGE_CONTENT_HASH, &pushed, sizeof pushed, hash, sizeof hash);
	} else {
		send_content(fs->server, (struct message_label){MESSAGE_CONTENT, command, inode->nodeid},
		             &pushed, sizeof pushed, bytes, size);
	}
	push_attributes(fs, inode);
	return true;
}

void push_readahead(struct filesystem *fs, const struct request *request, bool is_cache_hit)
{
	const struct fuse_read_in *in = request->in;
	const struct inode *inode = request->inode;
	if (inode->dentries == NULL || in->offset != 0)
		return;
	struct inode *directory = inode->dentries->directory;
	unsigned window = directory->readahead_next == inode->nodeid ? 4 * directory->readahead_window : 1;
	directory->readahead_window = window < WINDOW_FILES_MAX ? window : WINDOW_FILES_MAX;
	directory->readahead_next = 0;
	uint64_t bytes_left = (uint64_t)directory->readahead_window * BYTES_PER_FILE;
	if (bytes_left > WINDOW_BYTES_MAX)
		bytes_left = WINDOW_BYTES_MAX;
	unsigned pushed_count = 0;
	for (struct dentry *entry = inode->dentries; (entry = next_listed(entry)) != NULL;) {
		struct inode *next = entry->inode;
		/*
		 * Skip everything except nonempty regular files that are not private. Also skip a file that has its own inotify
		 * watch, because the watch shows that the file has already been read, and one that is being written.
		 */
		if (next == NULL || !S_ISREG(next->cached_attributes.stx_mode) ||
		    next->cached_attributes.stx_size == 0 || next->hints & HINT_PRIVATE ||
		    (next->watch >= 0 && !next->is_watch_passive) || next->handles != NULL)
			continue;
		if (pushed_count == directory->readahead_window ||
		    next->cached_attributes.stx_size > bytes_left ||
		    !push_content(fs, next, request->header->pid, is_cache_hit)) {
			directory->readahead_next = next->nodeid;
			return;
		}
		bytes_left -= next->cached_attributes.stx_size;
		pushed_count += 1;
	}
}
