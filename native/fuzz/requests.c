/* Fuzzes the file server's request decoder, and checks the guarantees on which the handlers rely. */
#undef NDEBUG
#include <assert.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "diagnostic.h"
#include "fuzz.h"
#include "memory.h"
#include "server/protocol/decoder.h"

static void check_name(const char *name)
{
	assert(strlen(name) >= 1 && strlen(name) <= NAME_MAX);
	assert(strchr(name, '/') == NULL && strcmp(name, ".") != 0 && strcmp(name, "..") != 0);
}

static void check_write(const struct write_args *args)
{
	touch(args->data, args->size);
	if (args->diffs == NULL)
		return;
	assert(args->size <= DATA_BYTES_MAX && args->offset <= (uint64_t)INT64_MAX - args->size);
	touch(args->diffs, count_blocks(args->size) * sizeof *args->diffs);
}

static void check_arguments(const struct decoded_request *in)
{
	switch (in->header.opcode) {
	case FUSE_SYMLINK:
		touch(in->symlink_target, strlen(in->symlink_target));
		/* fall through */
	case FUSE_LOOKUP:
	case FUSE_MKNOD:
	case FUSE_MKDIR:
	case FUSE_CREATE:
	case FUSE_LINK:
	case FUSE_UNLINK:
	case FUSE_RMDIR:
		check_name(in->name);
		break;
	case FUSE_RENAME:
	case FUSE_RENAME2:
		check_name(in->name);
		check_name(in->rename.new_name);
		break;
	case FUSE_READ:
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
		assert(in->read.size <= DATA_BYTES_MAX);
		break;
	case FUSE_WRITE:
		check_write(&in->write);
		break;
	case FUSE_SETXATTR:
		assert(in->xattr.value != NULL && in->xattr.size <= XATTR_SIZE_MAX);
		touch(in->xattr.value, in->xattr.size);
		/* fall through */
	case FUSE_GETXATTR:
	case FUSE_REMOVEXATTR:
		touch(in->xattr.name, strlen(in->xattr.name));
		break;
	case FUSE_BATCH_FORGET:
		touch(in->batch_forget.entries, in->batch_forget.count * sizeof(struct fuse_forget_one));
		break;
	case FUSE_GETLK:
	case FUSE_SETLK:
	case FUSE_SETLKW:
		assert(in->lock.lk.type == F_RDLCK || in->lock.lk.type == F_WRLCK ||
		       in->lock.lk.type == F_UNLCK);
		break;
	case OPCODE_FETCH:
		assert(in->fetch.hash_count <= FETCH_BLOCKS_MAX &&
		       in->fetch.content_count <= FETCH_BLOCKS_MAX);
	}
}

/* Decodes a copy of exactly the message's length, so that the sanitizer notices a read past its end. */
static bool decode(const struct fuse_in_header *header, size_t header_length, const uint8_t *rest,
                   size_t length)
{
	struct decoded_request request;
	uint8_t *message = allocate(header_length + length, 1);
	memcpy(message, header, header_length);
	memcpy(message + header_length, rest, length);
	bool has_header = decode_request(message, header_length + length, &request);
	if (has_header && request.error == 0)
		check_arguments(&request);
	/* A change that counted as harmless would pass a fence. */
	assert(!(request.traits & REQUEST_CHANGES && request.traits & REQUEST_HARMLESS));
	free(message);
	return has_header;
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	return 0;
}

/* Decodes an input as a whole message, and as an opcode byte with arguments, since few mutations keep `len` right. */
int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
	if (length == 0)
		return 0;
	struct fuse_in_header header = {.len = (uint32_t)(sizeof header + length - 1), .opcode = bytes[0]};
	decode(&header, 0, bytes, length);
	bool has_header = decode(&header, sizeof header, bytes + 1, length - 1);
	assert(has_header);
	return 0;
}
