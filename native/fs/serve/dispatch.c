/* Which function carries out which request. */
#include <errno.h>

#include "hash.h"
#include "mount-workers.h"
#include "request.h"

static const struct operation {
	request_handler *handle;
	/* Of the structure before the names or data. */
	size_t length;
} operations[] = {
	[FUSE_LOOKUP] = {do_lookup, 0},
	[FUSE_GETATTR] = {do_get_attributes, 0},
	[FUSE_SETATTR] = {do_set_attributes, sizeof(struct fuse_setattr_in)},
	[FUSE_READLINK] = {do_read_link, 0},
	[FUSE_SYMLINK] = {do_make, 0},
	[FUSE_MKNOD] = {do_make, sizeof(struct fuse_mknod_in)},
	[FUSE_MKDIR] = {do_make, sizeof(struct fuse_mkdir_in)},
	[FUSE_UNLINK] = {do_remove, 0},
	[FUSE_RMDIR] = {do_remove, 0},
	[FUSE_RENAME] = {do_rename, sizeof(struct fuse_rename_in)},
	[FUSE_RENAME2] = {do_rename, sizeof(struct fuse_rename2_in)},
	[FUSE_LINK] = {do_make, sizeof(struct fuse_link_in)},
	[FUSE_READ] = {do_read, sizeof(struct fuse_read_in)},
	[FUSE_WRITE] = {do_write, sizeof(struct fuse_write_in)},
	[FUSE_STATFS] = {do_file_system, 0},
	[FUSE_FSYNC] = {do_sync, sizeof(struct fuse_fsync_in)},
	[FUSE_FSYNCDIR] = {do_sync, sizeof(struct fuse_fsync_in)},
	[FUSE_FLUSH] = {do_flush, sizeof(struct fuse_flush_in)},
	[FUSE_READDIR] = {do_list, sizeof(struct fuse_read_in)},
	[FUSE_READDIRPLUS] = {do_list, sizeof(struct fuse_read_in)},
	[FUSE_CREATE] = {do_create, sizeof(struct fuse_create_in)},
	[FUSE_LSEEK] = {do_seek, sizeof(struct fuse_lseek_in)},
	[FUSE_FALLOCATE] = {do_allocate, sizeof(struct fuse_fallocate_in)},
	[FUSE_GETLK] = {do_find_lock, sizeof(struct fuse_lk_in)},
	[FUSE_SETLK] = {do_lock, sizeof(struct fuse_lk_in)},
	[FUSE_SETLKW] = {do_lock, sizeof(struct fuse_lk_in)},
	[FUSE_RELEASE] = {do_release, sizeof(struct fuse_release_in)},
};

static void forget(struct server *server, uint64_t nodeid, uint64_t nlookup)
{
	struct file *file = known_file(&server->known, nodeid);
	if (file != NULL)
		known_forget(&server->known, file, nlookup);
}

static void forget_many(struct server *server, const struct fuse_batch_forget_in *in, size_t length)
{
	const struct fuse_forget_one *each = (const void *)(in + 1);
	if (length < sizeof *in || in->count > (length - sizeof *in) / sizeof *each)
		return;
	for (uint32_t i = 0; i < in->count; i += 1)
		forget(server, each[i].nodeid, each[i].nlookup);
}

/* The kernel expects no answer to these. False: the request is another one. */
static bool is_done_without_answer(struct server *server, const struct fuse_in_header *head, const void *body,
                                   size_t length)
{
	switch (head->opcode) {
	case FUSE_FORGET:
		if (length >= sizeof(struct fuse_forget_in))
			forget(server, head->nodeid, ((const struct fuse_forget_in *)body)->nlookup);
		return true;
	case FUSE_BATCH_FORGET:
		forget_many(server, body, length);
		return true;
	case FUSE_INTERRUPT:
		if (length >= sizeof(struct fuse_interrupt_in))
			stop_waiting(server, ((const struct fuse_interrupt_in *)body)->unique);
		return true;
	default:
		return false;
	}
}

bool on_request(struct server *server, const uint8_t *bytes, size_t length)
{
	_Alignas(uint64_t) static uint8_t out[DATA_BYTES_MAX];
	const struct fuse_in_header *head = (const void *)bytes;
	if (length < sizeof *head || head->len < sizeof *head ||
	    (head->len != length && head->len + HASH_BYTES != length))
		return false;
	server->request_count += 1;
	const uint8_t *body = bytes + sizeof *head;
	const uint8_t *guess = head->len < length ? bytes + head->len : NULL;
	if (mounts_pass(server, head, body, length - sizeof *head))
		return true;
	length = head->len - sizeof *head;
	if (is_done_without_answer(server, head, body, length))
		return true;
	/* So that a change by somebody else is not taken for one that this request makes. */
	handle_changes(server);
	make_room(server);
	limit_names(server);
	server->is_of_system = (head->unique & OF_SYSTEM) != 0;
	struct operation operation = {0};
	if (head->opcode < sizeof operations / sizeof operations[0])
		operation = operations[head->opcode];
	struct request request = {
		.head = head,
		.in = body,
		.file = known_file(&server->known, head->nodeid),
		.guess = guess,
		.out = out,
	};
	int error;
	if (operation.handle == NULL) {
		error = ENOSYS;
	} else if (request.file == NULL) {
		error = ESTALE;
	} else if (length < operation.length) {
		error = EINVAL;
	} else {
		request.rest = body + operation.length;
		request.rest_length = length - operation.length;
		error = request.file->place != NULL ? use_place(server, &request)
		                                    : operation.handle(server, &request);
	}
	if (error != NO_ANSWER)
		answer(server, head, error, out, request.out_length);
	if (operation.handle == do_read && (error == 0 || error == NO_ANSWER))
		read_ahead(server, &request, error == NO_ANSWER);
	return true;
}
