/* Serves a fetch in turns, so that a large file does not hold up the worker. */
#include "fetch.h"

#include <errno.h>
#include <unistd.h>

#include "file-blocks.h"
#include "file-read.h"
#include "readahead.h"
#include "server/runtime/output.h"

/* The response follows the content in its flow, but a change to the file need not wait for it. */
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
	limit_to_file(in, inode->status.stx_size);
	/* The next files go first, or the reader would ask for them while they are on their way. */
	if (in->first_block == 0 && in->hash_count > 0 && in->flags == 0)
		push_readahead(fs, inode, header->pid, in->content_count > 0);
	int error = send_blocks(fs, inode, descriptor, in, (struct file_blocks){.command = header->pid});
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
