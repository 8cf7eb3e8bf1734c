/*
 * Decodes the requests of the remote node, which is not trusted. No other module reads their bytes. The decoder is
 * pure: it checks all that can be checked without the server's state, and neither allocates nor makes system calls.
 */
#ifndef DSH_SERVER_DECODER_H
#define DSH_SERVER_DECODER_H

#include "wire/block-diff.h"
#include "wire/wire.h"

/*
 * The arguments of MKNOD, MKDIR, CREATE and TMPFILE. `mode` includes the file type. Only the last two have open(2)
 * `flags`.
 */
struct create_args {
	uint32_t mode;
	uint32_t umask;
	uint32_t flags;
};

/* The arguments of RENAME and RENAME2. `new_name` is a single path component, and `flags` are those of renameat2(2). */
struct rename_args {
	uint64_t new_directory;
	const char *new_name;
	uint32_t flags;
};

/* The arguments of WRITE. */
struct write_args {
	uint64_t handle;
	uint64_t offset;
	const uint8_t *data;
	uint32_t size;
	bool is_append;
	/* True if the remote node has already reported the write as successful (WRITE_BEHIND_FLAG). */
	bool is_acknowledged;
	/* True for a write-back from the page cache. */
	bool is_write_back;
	/* A write-back's diff for each block. NULL if the write-back is unusable, and must count as a failed write. */
	const struct block_diff *diffs;
};

/* The arguments of GETXATTR, LISTXATTR, SETXATTR and REMOVEXATTR. */
struct xattr_args {
	const char *name;
	/* The new value in SETXATTR, and otherwise NULL. */
	const uint8_t *value;
	/* The size of `value`, at most XATTR_SIZE_MAX, or else that of the reader's buffer. */
	uint32_t size;
	uint32_t flags;
};

/* The arguments of BATCH_FORGET. */
struct forget_args {
	const struct fuse_forget_one *entries;
	size_t count;
};

/* The process that has made a request, and its ancestors: `count` 32-bit IDs, which need not be aligned. */
struct process_lineage {
	const uint8_t *pids;
	size_t count;
};

/* The properties of a request that decide how it is ordered, fenced and journaled. */
enum request_trait {
	/* A request that changes a file or a name. */
	REQUEST_CHANGES = 1 << 0,
	/* A request that closes a file or a directory. */
	REQUEST_CLOSES = 1 << 1,
	/* A request that neither changes a file nor takes a lock. */
	REQUEST_HARMLESS = 1 << 2,
	/* A WRITE with `is_acknowledged`, and one with `is_write_back`. */
	REQUEST_WRITE_BEHIND = 1 << 3,
	REQUEST_WRITE_BACK = 1 << 4,
};

/* A request. Its pointers refer to the message from which it was decoded. */
struct decoded_request {
	struct fuse_in_header header;
	/* A mask of `enum request_trait`. */
	unsigned traits;
	/* The errno value with which the request must fail, or 0. The remaining members are valid only if it is 0. */
	int error;
	/* The directory entry that the request addresses, or NULL. It is a single component other than `.` and `..`. */
	const char *name;
	/* The process and its ancestors. Empty unless the request changes an inode with HINT_TEMPORARY. */
	struct process_lineage lineage;
	/* The arguments, selected by the opcode. */
	union {
		struct fuse_forget_in forget;
		struct forget_args batch_forget;
		struct fuse_interrupt_in interrupt;
		struct fuse_getattr_in getattr;
		struct fuse_setattr_in setattr;
		struct create_args create;
		const char *symlink_target;
		struct fuse_link_in link;
		struct rename_args rename;
		struct fuse_open_in open;
		/* The arguments of READ, READDIR and READDIRPLUS, which read at most DATA_BYTES_MAX. */
		struct fuse_read_in read;
		struct write_args write;
		struct fuse_lseek_in lseek;
		struct fuse_fallocate_in fallocate;
		struct fuse_fsync_in fsync;
		struct fuse_flush_in flush;
		struct fuse_release_in release;
		struct xattr_args xattr;
		/* A lock request, whose type is F_RDLCK, F_WRLCK or F_UNLCK. */
		struct fuse_lk_in lock;
		/* The arguments of IOCTL, whose command is one of those in wire.h. */
		struct fuse_ioctl_in ioctl;
		struct list_in list;
		/* The arguments of OPCODE_FETCH, whose counts are at most FETCH_BLOCKS_MAX. */
		struct fetch_in fetch;
	};
};

/*
 * Decodes the body of a MESSAGE_REQUEST, which must be aligned to 8 bytes. Returns false if the header is invalid,
 * so that no response is possible. Any other defect sets the request's `error`.
 */
bool decode_request(const void *bytes, size_t length, struct decoded_request *out);

#endif
