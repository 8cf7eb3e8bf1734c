/*
 * Uploads a delegated file (written-files.h) with ordinary requests: an OPEN that truncates, batches of writes, and a
 * RELEASE. If that fails, the file stays delegated and intact, and the requests that have waited get the error.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "memory.h"
#include "mount.h"

/* Set in the ID of each request of an upload. The kernel's IDs never grow that large. */
#define UPLOAD_REQUEST_BIT (UINT64_C(1) << 51)

/* A batch is as large as the window of write-behind. */
enum { WRITES_PER_BATCH = 8 };

/* A copy of a request from the kernel. */
struct waiting_request {
	struct waiting_request *next;
	_Alignas(uint64_t) uint8_t bytes[];
};

static struct fuse_in_header *get_header(struct waiting_request *waiting)
{
	return (void *)waiting->bytes;
}

bool is_upload_request(uint64_t id)
{
	return (id & UPLOAD_REQUEST_BIT) != 0;
}

/* Completes `header`, which `length` bytes of the request follow, and sends the request. Returns its ID. */
static uint64_t send_request(struct remote_fs *fs, const struct written_file *file,
                             struct fuse_in_header *header, size_t length)
{
	header->len = (uint32_t)(sizeof *header + length);
	header->unique = UPLOAD_REQUEST_BIT | ++fs->written.upload_request_count;
	header->nodeid = file->nodeid;
	send_or_defer_request(fs, header, file->delegation->upload.command);
	return header->unique;
}

static void await_response(struct remote_fs *fs, const struct written_file *file, uint64_t id)
{
	map_put(&fs->written.upload_requests, id, (void *)(uintptr_t)file->nodeid);
}

static void start_upload(struct remote_fs *fs, struct written_file *file, struct origin origin)
{
	struct upload *upload = &file->delegation->upload;
	struct {
		struct fuse_in_header header;
		struct fuse_open_in in;
	} request = {{.opcode = FUSE_OPEN}, {.flags = O_WRONLY | O_TRUNC}};
	/* Even if the upload fails, the file server's file is no longer the same. */
	file->delegation->is_dirty = true;
	upload->command = origin.command | (origin.is_daemon ? DAEMON_BIT : 0);
	upload->offset = 0;
	upload->handle = send_request(fs, file, &request.header, sizeof request.in);
	await_response(fs, file, upload->handle);
}

void wait_for_upload(struct remote_fs *fs, struct written_file *file, const struct fuse_in_header *header)
{
	struct waiting_request **link = &file->delegation->upload.waiting;
	struct origin origin = find_request_origin(fs, header, find_request_handle(fs, header));
	bool is_first = *link == NULL;
	if (!add_pending_request(fs, header, origin))
		return;
	while (*link != NULL)
		link = &(*link)->next;
	*link = allocate(1, sizeof **link + header->len);
	memcpy((*link)->bytes, header, header->len);
	if (is_first && !file->delegation->is_dirty)
		end_delegation(fs, file->nodeid);
	else if (is_first)
		start_upload(fs, file, origin);
}

/* Sends `length` bytes of the copy. Only a write of none gets a response. Returns false if the copy is damaged. */
static bool send_write(struct remote_fs *fs, const struct written_file *file, uint64_t offset, size_t length)
{
	static struct {
		struct fuse_in_header header;
		struct fuse_write_in in;
		uint8_t data[DATA_BYTES_MAX];
	} request;
	if (!copy_read(&fs->written.store, &file->content, offset, request.data, length))
		return false;
	request.header.opcode = FUSE_WRITE;
	request.in = (struct fuse_write_in){.fh = file->delegation->upload.handle,
	                                    .offset = offset,
	                                    .size = (uint32_t)length,
	                                    .write_flags = length > 0 ? WRITE_BEHIND_FLAG : 0};
	uint64_t id = send_request(fs, file, &request.header, sizeof request.in + length);
	if (length == 0)
		await_response(fs, file, id);
	return true;
}

/*
 * Sends the next batch. It ends with an empty write, whose response reports any earlier failure on the handle.
 * Returns false if the copy is damaged.
 */
static bool send_batch(struct remote_fs *fs, const struct written_file *file)
{
	struct upload *upload = &file->delegation->upload;
	for (int count = 0; count < WRITES_PER_BATCH && upload->offset < file->size; count += 1) {
		/* Holes are skipped, except for the last byte, which sets the size. */
		uint64_t start = copy_find_data(&file->content, upload->offset);
		start = start < file->size ? start : file->size - 1;
		uint64_t end = file->size - start < DATA_BYTES_MAX ? file->size : start + DATA_BYTES_MAX;
		uint64_t hole = copy_find_hole(&file->content, start, end);
		upload->offset = hole > start ? hole : end;
		if (!send_write(fs, file, start, upload->offset - start))
			return false;
	}
	return send_write(fs, file, 0, 0);
}

/* Returns true unless the processes of all waiting requests are being killed. */
static bool is_awaited(const struct remote_fs *fs, const struct upload *upload)
{
	for (struct waiting_request *each = upload->waiting; each != NULL; each = each->next) {
		const struct pending_request *request = map_get(&fs->pending.by_id, get_header(each)->unique);
		if (request->state == REQUEST_WAITING || is_made_by_kernel(&request->header))
			return true;
	}
	return false;
}

static void fail_upload(struct remote_fs *fs, struct written_file *file, int error)
{
	struct waiting_request *waiting = file->delegation->upload.waiting;
	file->delegation->upload.waiting = NULL;
	/* Once the program knows that this file has failed, it may clean up. */
	const struct fuse_in_header *first = get_header(waiting);
	if (first->nodeid == file->nodeid || first->opcode == FUSE_LINK)
		file->delegation->has_failed = true;
	resume_requests(fs, waiting, error);
}

static void finish_upload(struct remote_fs *fs, struct written_file *file, int error)
{
	struct {
		struct fuse_in_header header;
		struct fuse_release_in in;
	} request = {{.opcode = FUSE_RELEASE}, {.fh = file->delegation->upload.handle}};
	send_request(fs, file, &request.header, sizeof request.in);
	if (error == 0)
		end_delegation(fs, file->nodeid);
	else
		fail_upload(fs, file, error);
}

bool try_upload_response(struct remote_fs *fs, const struct fuse_out_header *response, size_t length)
{
	if (length < sizeof *response || !is_upload_request(response->unique))
		return false;
	uint64_t nodeid = (uintptr_t)map_remove(&fs->written.upload_requests, response->unique);
	struct written_file *file = map_get(&fs->written.by_nodeid, nodeid);
	if (file == NULL || file->delegation == NULL)
		return true;
	const struct upload *upload = &file->delegation->upload;
	if (response->error != 0 || upload->offset >= file->size)
		finish_upload(fs, file, -response->error);
	else if (!is_awaited(fs, upload) || !send_batch(fs, file))
		finish_upload(fs, file, EIO);
	return true;
}

void resume_requests(struct remote_fs *fs, struct waiting_request *waiting, int error)
{
	for (struct waiting_request *next; waiting != NULL; waiting = next) {
		struct fuse_in_header *header = get_header(waiting);
		struct fuse_out_header failure = {sizeof failure, -EIO, header->unique};
		/* The request starts afresh, unless it has been abandoned. Other processes may need a write-back. */
		if (error != 0)
			kernel_respond(fs, header, error, "", 0);
		else if (finish_pending_request(fs, &failure, "") || is_made_by_kernel(header))
			handle_request(fs, header);
		next = waiting->next;
		free(waiting);
	}
}
