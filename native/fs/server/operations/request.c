/*
 * Builds and sends responses, and checks the directory entry that a request addresses.
 *
 * Runs a slow system call, such as fsync(2), in a thread of its own, so that the worker can serve other requests
 * for the same filesystem meanwhile.
 */
#include "request.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "memory.h"
#include "server/access/export-policy.h"
#include "server/coherence/lock-response.h"
#include "server/runtime/output.h"
#include "server/tree/descriptor-cache.h"
#include "server/tree/mount-points.h"
#include "server/tree/open-inode.h"

/* The limit on the threads of offload_call per filesystem. Further calls run in the worker itself. */
enum { OFFLOADS_MAX = 64 };

struct offload {
	struct filesystem *fs;
	struct request *request;
	offload_function *call;
	int descriptor;
	const char *name;
};

/*
 * Replaces the kernel-internal error codes that NFS and other filesystems let escape. The remote kernel would reject
 * such a response, and its process would wait forever.
 */
static int to_fuse_error(int error)
{
	enum { FIRST_INTERNAL_ERROR = 512, INTERNAL_NOT_SUPPORTED = 524 };
	return error < FIRST_INTERNAL_ERROR ? error : error == INTERNAL_NOT_SUPPORTED ? EOPNOTSUPP : EIO;
}

/* Returns true if the response may reveal a file, and so is a MESSAGE_ORDERED_RESPONSE. */
static bool has_ordered_response(uint32_t opcode)
{
	return opcode == FUSE_LOOKUP || opcode == FUSE_GETATTR || opcode == FUSE_READDIR ||
	       opcode == FUSE_READDIRPLUS || opcode == FUSE_CREATE || opcode == FUSE_MKDIR ||
	       opcode == FUSE_SYMLINK || opcode == FUSE_LINK;
}

void send_response(struct server *server, const struct fuse_in_header *header, int error, const void *body,
                   size_t length)
{
	struct fuse_out_header out = {
		.len = (uint32_t)(sizeof out + (error == 0 ? length : 0)),
		.error = -to_fuse_error(error),
		.unique = header->unique,
	};
	uint32_t opcode = header->opcode;
	if (error == 0 && (opcode == FUSE_SETLK || opcode == FUSE_SETLKW || opcode == FUSE_IOCTL))
		send_lock_response(server, &out, body);
	else if (error == 0 && opcode == FUSE_READ)
		send_content(server->output,
		             (struct message_label){MESSAGE_RESPONSE, header->pid, header->nodeid}, &out,
		             sizeof out, body, length);
	else
		send_message(server->output,
		             has_ordered_response(opcode) ? MESSAGE_ORDERED_RESPONSE : MESSAGE_RESPONSE, &out,
		             sizeof out, body, out.len - sizeof out);
}

void *init_response(struct request *request, size_t length)
{
	request->out_length = length;
	return memset(request->out, 0, length);
}

int check_entry(struct filesystem *fs, struct inode *directory, const char *name, bool is_change)
{
	int error = enter_directory(fs, directory);
	if (error != 0)
		return error;
	if (find_mount_point(fs->server->mount_points, directory, name, true) != NULL)
		return is_change ? EBUSY : 0;
	return is_change ? check_entry_change(fs, directory, name)
	                 : check_directory_access(fs, directory, S_IXOTH);
}

static void *run_offload(void *argument)
{
	struct offload *offload = argument;
	offload->request->offload_error = offload->call(offload->descriptor, offload->name);
	offload->request->is_resumed = true;
	close(offload->descriptor);
	post_task(offload->fs, &offload->request->task);
	free(offload);
	return NULL;
}

int offload_call(struct filesystem *fs, struct request *request, offload_function *call, int descriptor,
                 const char *name)
{
	struct offload *offload = allocate(1, sizeof *offload);
	*offload = (struct offload){fs, request, call, descriptor, name};
	fs->descriptors->offload_count += 1;
	if (fs->descriptors->offload_count > OFFLOADS_MAX || !start_thread(run_offload, offload))
		run_offload(offload);
	return SUSPENDED;
}

void *append_dirent(struct request *request, const struct fuse_read_in *in, struct fuse_dirent *entry,
                    const char *name)
{
	size_t attributes_length =
		request->header->opcode == FUSE_READDIRPLUS ? sizeof(struct fuse_entry_out) : 0;
	entry->namelen = (uint32_t)strlen(name);
	size_t length = attributes_length + FUSE_DIRENT_SIZE(entry);
	if (length > in->size - request->out_length)
		return NULL;
	uint8_t *at = memset((uint8_t *)request->out + request->out_length, 0, length);
	memcpy(at + attributes_length, entry, FUSE_NAME_OFFSET);
	memcpy(at + attributes_length + FUSE_NAME_OFFSET, name, entry->namelen);
	request->out_length += length;
	return at;
}
