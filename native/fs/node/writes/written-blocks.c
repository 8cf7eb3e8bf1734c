/*
 * Passes the content of written files on to the disk cache, so that it need not be transferred back after this mount
 * has ended. The cache is content-addressed, so a block whose write has failed is merely never asked for.
 */
#include "written-blocks.h"

#include "clock.h"

enum {
	/* The delay between closing a file and saving it. Most temporary files are gone by then. */
	SAVE_DELAY_MS = 500,
	/* The limits on the time for which requests wait, and on the memory that the disk cache's queue takes. */
	BLOCKS_PER_TURN = 8,
	QUEUED_BYTES_MAX = 16 * 1024 * 1024,
	QUEUE_POLL_MS = 20,
	/* The most content to save at exit, which bounds the delay of the exit. */
	EXIT_BYTES_MAX = 48 * 1024 * 1024,
};

/* Saves the file's next block that is not a hole. Returns its length, or 0 if there is none. */
static size_t save_block(struct written_files *files, struct written_file *file)
{
	static uint8_t bytes[BLOCK_BYTES];
	uint64_t start = copy_find_data(&file->content, file->saved_bytes);
	if (start >= file->size)
		return 0;
	start -= start % BLOCK_BYTES;
	size_t length = file->size - start < BLOCK_BYTES ? file->size - start : BLOCK_BYTES;
	if (!copy_read(&files->store, &file->content, start, bytes, length))
		return 0;
	disk_cache_store(files->disk_cache, bytes, length, NULL);
	file->saved_bytes = start + length;
	return length;
}

/* Saves a block of the oldest closed file, or finishes that file. Returns the number of bytes saved. */
static size_t save_next(struct written_files *files)
{
	struct written_file *file = files->closed.first;
	bool may_save = file->is_public && !has_hint(files->inodes, file->nodeid, HINT_PRIVATE);
	size_t length = may_save ? save_block(files, file) : 0;
	if (length > 0)
		return length;
	/* Do not keep the same content on the disk twice. */
	if (may_save && files->store.spill_used_bytes > 0)
		drop_written_file(files, file->nodeid);
	else
		move_to_list(file, &files->saved);
	return 0;
}

int save_written_files(struct written_files *files)
{
	const struct file_list *closed = &files->closed;
	for (int count = 0; closed->first != NULL; count += 1) {
		int wait_ms = ms_until(closed->first->closed_ms + SAVE_DELAY_MS);
		if (wait_ms > 0 || count == BLOCKS_PER_TURN)
			return wait_ms;
		if (files->disk_cache->queued_bytes > QUEUED_BYTES_MAX)
			return QUEUE_POLL_MS;
		save_next(files);
	}
	return -1;
}

void save_before_exit(struct written_files *files)
{
	for (size_t saved_bytes = 0; files->closed.first != NULL && saved_bytes < EXIT_BYTES_MAX;)
		saved_bytes += save_next(files);
}
