/*
 * Readahead across files. Programs such as grep, tar and cp read a directory's files in listing order. So when
 * the node first asks for a file, the file server pushes the next files, that is, sends them unrequested. The "window" is
 * the number of files to push. It starts small and grows while access stays sequential.
 */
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

void push_readahead(struct filesystem *fs, const struct inode *inode, uint32_t command, bool has_content)
{
	if (inode->dentries == NULL)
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
		    !push_small_file(fs, next, command, has_content)) {
			directory->readahead_next = next->nodeid;
			return;
		}
		bytes_left -= next->cached_attributes.stx_size;
		pushed_count += 1;
	}
}
