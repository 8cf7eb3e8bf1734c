/* Requests about open files and what they contain. */
#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include "request.h"

/* Somebody else may have put another file there since, or a pipe was there. */
static bool is_still(const struct file *file, int descriptor)
{
	struct statx opened;
	return S_ISREG(file->cached.stx_mode) && read_status(descriptor, "", &opened) == 0 &&
	       is_same_file(&file->cached, &opened);
}

/* `descriptor` has made the file or opened it. */
static int answer_made(struct server *server, struct request *request, const char *name, int descriptor)
{
	struct {
		struct fuse_entry_out entry;
		struct fuse_open_out open;
	} *out = answer_with(request, sizeof *out);
	struct file *directory = request->file;
	int error = look_up(server, directory, name, &out->entry);
	struct file *file = known_file(&server->known, out->entry.nodeid);
	if (error == 0 && file != NULL && !is_still(file, descriptor)) {
		/* Then the kernel looks again. */
		error = ESTALE;
		known_forget(&server->known, file, 1);
		file = NULL;
	}
	uint64_t handle = MADE_HANDLE | request->head->unique;
	if (file == NULL || file->writer >= 0) {
		close(descriptor);
	} else {
		/* Its mode may forbid to open it again. */
		known_keep(&server->known, &file->writer, descriptor);
		file->writer_handle = handle;
	}
	if (file != NULL) {
		file->is_made = true;
		file->closed_turn = server->turn;
		note_own_change(server, file);
		refresh(server, directory);
		/* The kernel asks for the size again and again while the file is written. */
		send_attributes(server, file);
	}
	out->open = (struct fuse_open_out){.fh = handle, .open_flags = FOPEN_KEEP_CACHE};
	return error;
}

int do_create(struct server *server, struct request *request)
{
	const struct fuse_create_in *in = request->in;
	const char *name;
	int error = read_name(server, request, request->file, true, &name);
	if (error != 0)
		return error;
	int descriptor = openat(request->file->descriptor, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC,
	                        in->mode & 07777);
	if (descriptor >= 0) {
		give_to_maker(request, descriptor, "");
		return answer_made(server, request, name, descriptor);
	}
	/* Somebody here was faster. Then the kernel looks again, and opens that file. */
	return errno == EEXIST && !(in->flags & O_EXCL) ? ESTALE : errno;
}

int do_read(struct server *server, struct request *request)
{
	const struct fuse_read_in *in = request->in;
	if (in->size > DATA_BYTES_MAX)
		return EINVAL;
	int descriptor = open_contents(server, request->file, O_RDONLY);
	if (descriptor < 0)
		return errno;
	/* It may get another name, in a directory that is not watched, and be written there. */
	watch_file(server, request->file);
	note_read(request->file);
	int error = 0;
	while (request->out_length < in->size) {
		size_t length = request->out_length;
		ssize_t more = pread(descriptor, (uint8_t *)request->out + length, in->size - length,
		                     (off_t)(in->offset + length));
		if (more < 0)
			error = errno;
		if (more <= 0)
			break;
		request->out_length += (size_t)more;
	}
	/* The file was read, so the kernel will ask when. */
	struct statx status;
	if (read_status(descriptor, "", &status) == 0) {
		note_answer(server, request->file, &status);
		send_attributes(server, request->file);
	}
	close(descriptor);
	if (error != 0 || !is_there_already(request, request->out, request->out_length))
		return error;
	struct fuse_out_header head = {
		.len = (uint32_t)(sizeof head + request->out_length),
		.unique = request->head->unique,
	};
	wire_send(&server->wire, MESSAGE_SAME, &head, sizeof head, NULL, 0);
	return NO_ANSWER;
}

/* Programs copy files with holes so. */
int do_seek(struct server *server, struct request *request)
{
	const struct fuse_lseek_in *in = request->in;
	int descriptor = open_contents(server, request->file, O_RDONLY);
	if (descriptor < 0)
		return errno;
	off_t offset = lseek(descriptor, (off_t)in->offset, (int)in->whence);
	int error = offset < 0 ? errno : 0;
	close(descriptor);
	struct fuse_lseek_out *out = answer_with(request, sizeof *out);
	out->offset = (uint64_t)offset;
	return error;
}

static int write_all(int descriptor, const struct request *request, const struct fuse_write_in *in)
{
	/* The file server did not answer (mount-workers.c). */
	if (in->size > request->rest_length)
		return EIO;
	bool is_append = (in->flags & O_APPEND) != 0;
	for (size_t written = 0; written < in->size;) {
		struct iovec rest = {(void *)(request->rest + written), in->size - written};
		off_t at = (off_t)(in->offset + written);
		ssize_t more = pwritev2(descriptor, &rest, 1, at, is_append ? RWF_APPEND : 0);
		if (more < 0)
			return errno;
		written += (size_t)more;
	}
	return 0;
}

/* For ordinary writes, the node has already told its kernel that all went well. */
int do_write(struct server *server, struct request *request)
{
	const struct fuse_write_in *in = request->in;
	struct file *file = request->file;
	/* While a descriptor is open for writing, nobody here can run the file. So what the kernel writes
	 * back later, when the writer may have closed it, gets one for itself. */
	bool is_written_back = (in->write_flags & FUSE_WRITE_CACHE) != 0;
	open_known(server, file);
	switch_writer(server, file, in->fh);
	int descriptor = borrow_writer(server, file);
	int error = descriptor < 0 ? errno : write_all(descriptor, request, in);
	if (is_written_back)
		error = return_writer(server, file, descriptor, error);
	else if (descriptor != file->writer)
		known_keep(&server->known, &file->writer, descriptor);
	refresh_written(server, file);
	if (error != 0)
		record_write_error(server, file, in->fh, error);
	else if (in->flags & O_APPEND && file->cached.stx_size != in->offset + in->size)
		/* Another process has appended to it, so the node's kernel expects the bytes at another place. */
		invalidate_file(server, file);
	if (!is_written_back)
		return NO_ANSWER;
	struct fuse_write_out *out = answer_with(request, sizeof *out);
	out->size = in->size;
	return error;
}

int do_flush(struct server *server, struct request *request)
{
	const struct fuse_flush_in *in = request->in;
	struct file *file = request->file;
	open_known(server, file);
	/* Before the locks, so that the next holder finds the data on a file server. */
	close_writer(server, file);
	drop_locks(server, file->nodeid, in->lock_owner);
	compare_own(server, file, 0);
	/* At once, so that somebody else's close hardly comes between. */
	handle_changes(server);
	return write_error_of(server, in->fh);
}

int do_allocate(struct server *server, struct request *request)
{
	const struct fuse_fallocate_in *in = request->in;
	int descriptor = borrow_writer(server, request->file);
	bool is_done = descriptor >= 0 &&
	               fallocate(descriptor, (int)in->mode, (off_t)in->offset, (off_t)in->length) == 0;
	int error = return_writer(server, request->file, descriptor, is_done ? 0 : errno);
	refresh(server, request->file);
	return error;
}
