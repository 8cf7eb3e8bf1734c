/* Builds valid FUSE requests for the files of the scratch tree, so that the fuzzer gets past the first checks. */
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "wire/block-diff.h"
#include "harness.h"

#define COUNT(array) (sizeof(array) / sizeof(array)[0])
/* Selects one of the arguments by the step's variant. */
#define VARIANT(step, ...) \
	((const uint32_t[]){ \
		__VA_ARGS__}[(step)->variant / RECENT_COUNT % COUNT(((const uint32_t[]){__VA_ARGS__}))])
/* Appends a structure of <linux/fuse.h> with the given members. */
#define APPEND(request, type, ...) append(request, &(struct type){__VA_ARGS__}, sizeof(struct type))

static void append(struct request_buffer *request, const void *bytes, size_t length)
{
	memcpy((uint8_t *)request + request->header.len, bytes, length);
	request->header.len += (uint32_t)length;
}

static void append_name(struct request_buffer *request, const char *name)
{
	append(request, name, strlen(name) + 1);
}

static void init_request(struct session *session, uint32_t opcode, uint64_t nodeid,
                         struct request_buffer *request)
{
	*request = (struct request_buffer){0};
	request->header = (struct fuse_in_header){
		.len = sizeof request->header,
		.opcode = opcode,
		.unique = ++session->last_id,
		.nodeid = nodeid,
		.pid = 1,
	};
}

const char *select_name(uint8_t selector)
{
	static const char *const names[] = {
		"a",      "b",       "c",    "d",       "a",    "b",         "c",      "d",
		"b-shm",  "b-wal",   "link", "fifo",    "work", ".netrc",    ".ssh",   "id_rsa",
		"config", ".config", "gh",   ".bashrc", "bin",  "tmp",       "usr",    "proc",
		"dev",    "etc",     ".dsh", "..",      "",     "../.netrc", "/usr/a",
	};
	static char long_name[NAME_MAX + 2];
	if (selector < UINT8_MAX - 4)
		return names[selector % COUNT(names)];
	memset(long_name, 'n', NAME_MAX + 1);
	return long_name + selector % 2;
}

/* Returns the nodeid of an entry of the scratch tree, and looks it up on first use. Returns 0 if that fails. */
static uint64_t look_up_entry(struct session *session, size_t index)
{
	const char *path = tree_entries[index].path, *name = strrchr(path, '/') + 1;
	size_t parent_length = (size_t)(name - 1 - path);
	uint64_t parent = ROOT_NODEID;
	if (session->path_nodeids[index] != 0)
		return session->path_nodeids[index];
	for (size_t i = 0; i < index; i += 1)
		if (strlen(tree_entries[i].path) == parent_length &&
		    strncmp(tree_entries[i].path, path, parent_length) == 0)
			parent = look_up_entry(session, i);
	struct request_buffer request;
	uint64_t latest = session->nodeids[0];
	init_request(session, FUSE_LOOKUP, parent, &request);
	append_name(&request, name);
	send_request(session, &request.header, request.header.len);
	return session->path_nodeids[index] = session->nodeids[0] == latest ? 0 : session->nodeids[0];
}

uint64_t look_up_path(struct session *session, const char *path)
{
	size_t index = 0;
	while (strcmp(tree_entries[index].path, path) != 0)
		index += 1;
	return look_up_entry(session, index);
}

/* Selects a nodeid. Favors the working directory, where most changes are allowed, and the full disk. */
static uint64_t select_nodeid(struct session *session, uint8_t selector)
{
	if (selector < 8)
		return ROOT_NODEID;
	if (selector < 24)
		return look_up_path(session, selector % 2 ? "/tmp/a" : "/tmp");
	if (selector < 64)
		return look_up_path(session, WORKING_DIRECTORY);
	return selector < 128 ? session->nodeids[selector % RECENT_COUNT]
	                      : look_up_entry(session, selector % tree_entry_count);
}

/* Opens a file in the working directory or on the full disk, so that there is a handle to use. */
static void open_first_file(struct session *session, uint8_t selector)
{
	struct request_buffer request;
	init_request(session, FUSE_OPEN,
	             look_up_path(session, selector % 2 ? "/tmp/a" : WORKING_DIRECTORY "/a"), &request);
	APPEND(&request, fuse_open_in, .flags = O_RDWR);
	send_request(session, &request.header, request.header.len);
}

/* Appends the data of a WRITE. A write-back claims to change every other byte from zero. */
static void append_write_data(struct request_buffer *request, uint32_t size)
{
	static const uint8_t zeros[256];
	const struct fuse_write_in *in = (const void *)request->body;
	uint8_t *data = request->body + sizeof *in;
	request->header.len += size;
	if (!(in->write_flags & FUSE_WRITE_CACHE))
		return;
	for (size_t i = 0; i < size; i += 2)
		data[i] = 'x';
	struct block_diff diff = diff_block(zeros, data, size);
	append(request, &diff, sizeof diff);
}

/* Appends the body of a request that refers to a handle. Returns false for other opcodes. */
static bool append_file_request(struct request_buffer *request, const struct step *step, uint64_t fh)
{
	uint64_t owner = step->names[1] % 3, offset = VARIANT(step, 0, 0, 3, 4096, 8190, 0, 1 << 30);
	uint32_t size = 1u + step->names[0];
	switch (request->header.opcode) {
	case FUSE_READ:
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
		APPEND(request, fuse_read_in, .fh = fh, .offset = offset, .size = size < 64 ? size : 4096);
		return true;
	case OPCODE_LIST:
		APPEND(request, list_in, .names_max = size);
		return true;
	case OPCODE_FETCH:
		APPEND(request, fetch_in, .first_block = offset / BLOCK_BYTES, .hash_count = size % 32,
		       .content_count = size / 32, .file_bytes_max = owner << 20,
		       .flags = VARIANT(step, 0, 1, 2, 3));
		return true;
	case FUSE_WRITE:
		APPEND(request, fuse_write_in, .fh = fh, .offset = offset, .size = size,
		       .write_flags =
		               VARIANT(step, 0, WRITE_BEHIND_FLAG, WRITE_BEHIND_FLAG, FUSE_WRITE_CACHE),
		       .flags = owner == 2 ? O_APPEND : 0);
		append_write_data(request, size);
		return true;
	case FUSE_FSYNC:
	case FUSE_FSYNCDIR:
		APPEND(request, fuse_fsync_in, .fh = fh, .fsync_flags = size % 2);
		return true;
	case FUSE_FLUSH:
		APPEND(request, fuse_flush_in, .fh = fh, .lock_owner = owner);
		return true;
	case FUSE_RELEASE:
	case FUSE_RELEASEDIR:
		APPEND(request, fuse_release_in, .fh = fh, .lock_owner = owner);
		return true;
	case FUSE_GETLK:
	case FUSE_SETLK:
	case FUSE_SETLKW:
		APPEND(request, fuse_lk_in, .fh = fh, .owner = owner,
		       .lk_flags = size % 2 ? FUSE_LK_FLOCK : 0,
		       .lk = {.start = VARIANT(step, 0, 120, 128),
		              .end = size % 4 == 2 ? INT64_MAX : 128,
		              .type = VARIANT(step, F_WRLCK, F_WRLCK, F_RDLCK, F_UNLCK)});
		return true;
	case FUSE_FALLOCATE:
		APPEND(request, fuse_fallocate_in, .fh = fh, .offset = offset, .length = size * 64,
		       .mode = size % 4);
		return true;
	case FUSE_IOCTL:
		APPEND(request, fuse_ioctl_in, .fh = owner, .cmd = DIRECTORY_FLOCK_IOCTL,
		       .arg = VARIANT(step, LOCK_EX, LOCK_SH, LOCK_UN));
		return true;
	case FUSE_LSEEK:
		APPEND(request, fuse_lseek_in, .fh = fh, .offset = offset, .whence = size % 5);
		return true;
	case FUSE_SETATTR:
		APPEND(request, fuse_setattr_in, .fh = fh, .size = offset, .uid = 1000, .gid = 1000,
		       .valid = 1u << step->names[0] % 12 | 1u << step->names[1] % 12,
		       .mode = VARIANT(step, 0, 0600, 0755, 06755));
		return true;
	default:
		return false;
	}
}

static void append_attribute_request(struct request_buffer *request, const struct step *step)
{
	static const char *const names[] = {"user.a", "user.b", "system.posix_acl_access",
	                                    "system.posix_acl_default", "security.capability"};
	/* The version, then the tag with its permissions and the ID of each entry: u::6,u:1000:4,g::4,m::4,o::0 */
	static const uint32_t acl[] = {2, 0x60001, ~0u, 0x40002, 1000, 0x40004, ~0u, 0x40010, ~0u, 0x20, ~0u};
	uint32_t opcode = request->header.opcode;
	if (opcode == FUSE_SETXATTR)
		APPEND(request, setxattr_in, .size = sizeof acl, .flags = VARIANT(step, 0, 0, 1, 2));
	else if (opcode != FUSE_REMOVEXATTR)
		APPEND(request, fuse_getxattr_in, .size = VARIANT(step, 0, 4, 4096));
	if (opcode != FUSE_LISTXATTR)
		append_name(request, names[step->names[0] % COUNT(names)]);
	if (opcode == FUSE_SETXATTR)
		append(request, acl, sizeof acl);
}

/* Appends the structure that precedes the names of a request. Returns how many names follow. */
static int append_inode_request(struct request_buffer *request, const struct step *step, uint64_t other)
{
	uint32_t mode = VARIANT(step, 0644, 0755, 0, 06777, 0600);
	uint32_t flags = VARIANT(step, O_RDWR, O_WRONLY | O_TRUNC, O_WRONLY | O_APPEND, O_RDONLY,
	                         O_RDWR | O_EXCL, O_RDWR | O_SYNC);
	switch (request->header.opcode) {
	case FUSE_LOOKUP:
	case FUSE_UNLINK:
	case FUSE_RMDIR:
		return 1;
	case FUSE_SYMLINK:
		return 2;
	case FUSE_MKNOD:
		APPEND(request, fuse_mknod_in,
		       .mode = mode | VARIANT(step, S_IFREG, S_IFIFO, S_IFSOCK, S_IFCHR));
		return 1;
	case FUSE_MKDIR:
		APPEND(request, fuse_mkdir_in, .mode = mode, .umask = 022);
		return 1;
	case FUSE_CREATE:
	case OPCODE_TMPFILE:
		APPEND(request, fuse_create_in, .flags = flags, .mode = S_IFREG | mode, .umask = 022);
		return 1;
	case FUSE_LINK:
		APPEND(request, fuse_link_in, .oldnodeid = other);
		return 1;
	case FUSE_RENAME:
		APPEND(request, fuse_rename_in, .newdir = other);
		return 2;
	case FUSE_RENAME2:
		APPEND(request, fuse_rename2_in, .newdir = other, .flags = VARIANT(step, 0, 1, 2, 4));
		return 2;
	case FUSE_OPEN:
	case FUSE_OPENDIR:
		APPEND(request, fuse_open_in, .flags = flags);
		return 0;
	case FUSE_ACCESS:
		APPEND(request, fuse_access_in, .mask = step->names[0] % 8u);
		return 0;
	case FUSE_FORGET:
		APPEND(request, fuse_forget_in, .nlookup = VARIANT(step, 1, 2, 1000));
		return 0;
	case FUSE_BATCH_FORGET:
		APPEND(request, fuse_batch_forget_in, .count = 2);
		APPEND(request, fuse_forget_one, request->header.nodeid, 1);
		APPEND(request, fuse_forget_one, other, VARIANT(step, 1, 1000));
		return 0;
	case FUSE_INTERRUPT:
		/* Each request and its probe take two IDs. */
		APPEND(request, fuse_interrupt_in,
		       .unique = request->header.unique - 2 * VARIANT(step, 1, 2, 3));
		return 0;
	default:
		/* Zeros are a valid body for the remaining requests, such as GETATTR. */
		request->header.len += 64;
		return 0;
	}
}

void build_request(struct session *session, const struct step *step, uint32_t opcode,
                   struct request_buffer *request)
{
	if (opcode == FUSE_WRITE && session->files[0].nodeid == 0)
		open_first_file(session, step->nodes[0]);
	const struct open_file *file = &session->files[step->variant % RECENT_COUNT];
	while (file > session->files && file->nodeid == 0)
		file -= 1;
	uint64_t other = select_nodeid(session, step->nodes[1]);
	init_request(session, opcode, select_nodeid(session, step->nodes[0]), request);
	if (opcode >= FUSE_SETXATTR && opcode <= FUSE_REMOVEXATTR) {
		append_attribute_request(request, step);
	} else if (append_file_request(request, step, file->handle)) {
		/* Most of the time, address the file that the handle belongs to. */
		if (file->nodeid != 0 && step->nodes[1] % 4 != 0)
			request->header.nodeid = file->nodeid;
	} else {
		for (int i = 0, count = append_inode_request(request, step, other); i < count; i += 1)
			append_name(request, select_name(step->names[i]));
	}
}
