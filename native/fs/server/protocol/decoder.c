/* Parses and validates the body of a MESSAGE_REQUEST, whose layout <linux/fuse.h> and wire.h specify. */
#include "decoder.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

/* The unread part of a message. Reading past its end sets `error`, and yields zeros or an empty string. */
struct reader {
	const uint8_t *next;
	size_t length;
	/* The first errno value, or 0. */
	int error;
};

/* Fills a variable from the next bytes. */
#define READ(reader, variable) read_value(reader, &(variable), sizeof(variable))

static bool require(struct reader *reader, bool condition, int error)
{
	if (!condition && reader->error == 0)
		reader->error = error;
	return condition;
}

/* Consumes `length` bytes. Returns their address, or NULL. */
static const void *read_bytes(struct reader *reader, uint64_t length)
{
	const uint8_t *bytes = reader->next;
	if (!require(reader, length <= reader->length, EINVAL))
		return NULL;
	reader->next += length;
	reader->length -= (size_t)length;
	return bytes;
}

static void read_value(struct reader *reader, void *value, size_t size)
{
	const void *bytes = read_bytes(reader, size);
	if (bytes != NULL)
		memcpy(value, bytes, size);
	else
		memset(value, 0, size);
}

static const char *read_string(struct reader *reader)
{
	const char *text = read_bytes(reader, strnlen((const char *)reader->next, reader->length) + 1);
	return text != NULL ? text : "";
}

/*
 * Reads a single path component. The export policy checks one step at a time, so a name must not be able to leave its
 * directory.
 */
static const char *read_name(struct reader *reader)
{
	const char *name = read_string(reader);
	bool is_dot = strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
	require(reader, name[0] != '\0' && strchr(name, '/') == NULL && !is_dot, EINVAL);
	require(reader, strlen(name) <= NAME_MAX, ENAMETOOLONG);
	return name;
}

static struct create_args decode_create(struct reader *reader, uint32_t opcode)
{
	if (opcode == FUSE_MKNOD) {
		struct fuse_mknod_in in;
		READ(reader, in);
		return (struct create_args){in.mode, in.umask, 0};
	}
	if (opcode == FUSE_MKDIR) {
		struct fuse_mkdir_in in;
		READ(reader, in);
		return (struct create_args){S_IFDIR | (in.mode & 07777), in.umask, 0};
	}
	struct fuse_create_in in;
	READ(reader, in);
	return (struct create_args){S_IFREG | (in.mode & 07777), in.umask, in.flags};
}

static struct rename_args decode_rename(struct reader *reader, uint32_t opcode, const char **name)
{
	struct fuse_rename2_in in = {0};
	read_value(reader, &in, opcode == FUSE_RENAME2 ? sizeof in : sizeof(struct fuse_rename_in));
	*name = read_name(reader);
	return (struct rename_args){in.newdir, read_name(reader), in.flags};
}

static struct write_args decode_write(struct reader *reader)
{
	struct fuse_write_in in;
	READ(reader, in);
	struct write_args args = {
		.handle = in.fh,
		.offset = in.offset,
		.data = read_bytes(reader, in.size),
		.size = in.size,
		.is_append = (in.flags & O_APPEND) != 0,
		.is_acknowledged = (in.write_flags & WRITE_BEHIND_FLAG) != 0,
		.is_write_back = (in.write_flags & FUSE_WRITE_CACHE) != 0,
	};
	if (args.is_write_back && in.size <= DATA_BYTES_MAX && in.offset <= INT64_MAX - DATA_BYTES_MAX &&
	    reader->length == count_blocks(in.size) * sizeof *args.diffs)
		args.diffs = read_bytes(reader, reader->length);
	return args;
}

static struct xattr_args decode_getxattr(struct reader *reader, bool has_name)
{
	struct fuse_getxattr_in in;
	READ(reader, in);
	return (struct xattr_args){.name = has_name ? read_string(reader) : NULL, .size = in.size};
}

static struct xattr_args decode_setxattr(struct reader *reader)
{
	struct setxattr_in in;
	READ(reader, in);
	require(reader, in.size <= XATTR_SIZE_MAX, EINVAL);
	const char *name = read_string(reader);
	return (struct xattr_args){name, read_bytes(reader, in.size), in.size, in.flags};
}

static struct forget_args decode_batch_forget(struct reader *reader)
{
	struct fuse_batch_forget_in in;
	READ(reader, in);
	uint64_t length = (uint64_t)in.count * sizeof(struct fuse_forget_one);
	return (struct forget_args){read_bytes(reader, length), in.count};
}

static bool is_known_ioctl(uint32_t command)
{
	return command == DIRECTORY_FLOCK_IOCTL || command == SYNCFS_IOCTL || command == SYNC_IOCTL ||
	       command == WATCH_IOCTL || command == CONNECT_IOCTL;
}

/* Decodes what follows the header. Returns the traits, except that a query is harmless too. */
static unsigned decode_arguments(struct reader *reader, struct decoded_request *out)
{
	uint32_t opcode = out->header.opcode;
	switch (opcode) {
	case FUSE_READLINK:
	case FUSE_STATFS:
		return 0;
	case FUSE_LOOKUP:
		out->name = read_name(reader);
		return 0;
	case FUSE_FORGET:
		READ(reader, out->forget);
		return 0;
	case FUSE_BATCH_FORGET:
		out->batch_forget = decode_batch_forget(reader);
		return 0;
	case FUSE_INTERRUPT:
		READ(reader, out->interrupt);
		return 0;
	case FUSE_GETATTR:
		if (reader->length >= sizeof out->getattr)
			READ(reader, out->getattr);
		return 0;
	case FUSE_SETATTR:
		READ(reader, out->setattr);
		return REQUEST_CHANGES;
	case FUSE_MKNOD:
	case FUSE_MKDIR:
	case FUSE_CREATE:
		out->create = decode_create(reader, opcode);
		out->name = read_name(reader);
		return REQUEST_CHANGES;
	case OPCODE_TMPFILE:
		out->create = decode_create(reader, opcode);
		return 0;
	case FUSE_SYMLINK:
		out->name = read_name(reader);
		out->symlink_target = read_string(reader);
		return REQUEST_CHANGES;
	case FUSE_LINK:
		READ(reader, out->link);
		out->name = read_name(reader);
		return REQUEST_CHANGES;
	case FUSE_UNLINK:
	case FUSE_RMDIR:
		out->name = read_name(reader);
		return REQUEST_CHANGES;
	case FUSE_RENAME:
	case FUSE_RENAME2:
		out->rename = decode_rename(reader, opcode, &out->name);
		return REQUEST_CHANGES;
	case FUSE_OPEN:
		READ(reader, out->open);
		if (out->open.flags & O_TRUNC)
			return REQUEST_CHANGES;
		return (out->open.flags & O_ACCMODE) == O_RDONLY ? REQUEST_HARMLESS : 0;
	case FUSE_READ:
		READ(reader, out->read);
		require(reader, out->read.size <= DATA_BYTES_MAX, EINVAL);
		return 0;
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
		READ(reader, out->read);
		out->read.size = MIN(out->read.size, DATA_BYTES_MAX);
		return 0;
	case FUSE_WRITE:
		out->write = decode_write(reader);
		return REQUEST_CHANGES | (out->write.is_acknowledged ? REQUEST_WRITE_BEHIND : 0u) |
		       (out->write.is_write_back ? REQUEST_WRITE_BACK : 0u);
	case FUSE_LSEEK:
		READ(reader, out->lseek);
		return 0;
	case FUSE_FALLOCATE:
		READ(reader, out->fallocate);
		return REQUEST_CHANGES;
	case FUSE_FSYNC:
	case FUSE_FSYNCDIR:
		READ(reader, out->fsync);
		return 0;
	case FUSE_FLUSH:
		READ(reader, out->flush);
		return REQUEST_CLOSES | REQUEST_HARMLESS;
	case FUSE_RELEASE:
	case FUSE_RELEASEDIR:
		READ(reader, out->release);
		return REQUEST_CLOSES | REQUEST_HARMLESS;
	case FUSE_GETXATTR:
	case FUSE_LISTXATTR:
		out->xattr = decode_getxattr(reader, opcode == FUSE_GETXATTR);
		return 0;
	case FUSE_SETXATTR:
		out->xattr = decode_setxattr(reader);
		return REQUEST_CHANGES;
	case FUSE_REMOVEXATTR:
		out->xattr = (struct xattr_args){.name = read_string(reader)};
		return REQUEST_CHANGES;
	case FUSE_GETLK:
	case FUSE_SETLK:
	case FUSE_SETLKW:
		READ(reader, out->lock);
		require(reader, out->lock.lk.type <= F_UNLCK, EINVAL);
		return 0;
	case FUSE_IOCTL:
		READ(reader, out->ioctl);
		require(reader, is_known_ioctl(out->ioctl.cmd), ENOTTY);
		return 0;
	case OPCODE_LIST:
		READ(reader, out->list);
		return 0;
	case OPCODE_FETCH:
		READ(reader, out->fetch);
		require(reader, MAX(out->fetch.hash_count, out->fetch.content_count) <= FETCH_BLOCKS_MAX,
		        EINVAL);
		return 0;
	default:
		reader->error = ENOSYS;
		return 0;
	}
}

bool decode_request(const void *bytes, size_t length, struct decoded_request *out)
{
	struct reader reader = {bytes, length, 0};
	memset(out, 0, sizeof *out);
	READ(&reader, out->header);
	if (reader.error != 0 || out->header.len != length)
		return false;
	out->traits = decode_arguments(&reader, out) | (is_query(out->header.opcode) ? REQUEST_HARMLESS : 0u);
	if (may_have_lineage(out->header.opcode))
		out->lineage = (struct process_lineage){reader.next,
		                                        MIN(reader.length / sizeof(uint32_t), LINEAGE_MAX)};
	out->error = reader.error;
	return true;
}
