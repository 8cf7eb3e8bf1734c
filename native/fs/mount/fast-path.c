/* Requests of the node's kernel that this side answers at once, since it knows the answer or nobody needs it. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "mount.h"

/* Headers before Linux 5.16 lack it, and those kernels ignore it. */
#ifndef FOPEN_NOFLUSH
#define FOPEN_NOFLUSH (1 << 5)
#endif

/* Names, attributes and content are kept until a notification says otherwise. */
static void answer_init(const struct node *node, const struct fuse_in_header *head)
{
	const struct fuse_init_in *kernel = (const void *)(head + 1);
	uint32_t locks = is_of_system(head) ? 0 : FUSE_POSIX_LOCKS | FUSE_FLOCK_LOCKS;
	struct fuse_init_out agreed = {
		.major = FUSE_KERNEL_VERSION,
		.minor = 31,
		.max_readahead = kernel->max_readahead,
		.flags = kernel->flags & (FUSE_ASYNC_READ | FUSE_BIG_WRITES | FUSE_PARALLEL_DIROPS |
	                                  FUSE_MAX_PAGES | FUSE_CACHE_SYMLINKS | FUSE_DO_READDIRPLUS |
	                                  FUSE_EXPLICIT_INVAL_DATA | FUSE_HANDLE_KILLPRIV | locks),
		.max_background = 64,
		.congestion_threshold = 48,
		.max_write = DATA_BYTES_MAX,
		.time_gran = 1,
		.max_pages = DATA_BYTES_MAX / 4096,
	};
	answer_kernel(node, head, 0, &agreed, sizeof agreed);
}

/*
 * The kernel reports each close. Compilers close thousands of headers that they have only read, and the
 * caller's machine need not hear of these.
 */
static bool is_plain_flush(const struct node *node, const struct fuse_in_header *head)
{
	const struct fuse_flush_in *in = (const void *)(head + 1);
	return (in->fh & MADE_HANDLE) == 0 && map_get(&node->changed, head->nodeid) == NULL &&
	       !handles_has_changed(&node->handles, in->fh);
}

/* Forgets the handle. Returns whether the caller's machine must hear of that. */
static bool finish_handle(struct node *node, const struct fuse_in_header *head)
{
	const struct fuse_release_in *in = (const void *)(head + 1);
	return handles_release(&node->handles, in->fh) ||
	       (in->release_flags & FUSE_RELEASE_FLOCK_UNLOCK) != 0;
}

static void open_file(struct node *node, const struct fuse_in_header *head)
{
	/*
	 * The kernel then looks for the name anew. If the process still comes to this file, it may open it. No
	 * process has number 0.
	 */
	void *process = (void *)(uintptr_t)head->pid;
	const void *refused = map_get(&node->replaced, head->nodeid);
	if (refused != NULL && refused != process && process != NULL) {
		map_put(&node->replaced, head->nodeid, process);
		answer_kernel(node, head, ESTALE, "", 0);
		return;
	}
	/*
	 * Who has only read need not wait for an answer at each close. But then the kernel tells only of the
	 * last close, and that must end the locks.
	 */
	const struct fuse_open_in *in = (const void *)(head + 1);
	bool may_write = (in->flags & O_ACCMODE) != O_RDONLY;
	struct fuse_open_out opened = {
		.fh = head->unique,
		.open_flags = FOPEN_KEEP_CACHE | (may_write ? 0 : FOPEN_NOFLUSH),
	};
	if (prefetched_give(&node->prefetched, head->nodeid, node->devices.caller))
		wire_send(&node->wire, MESSAGE_OPENED, &head->nodeid, sizeof head->nodeid, NULL, 0);
	answer_kernel(node, head, 0, &opened, sizeof opened);
}

static void open_directory(struct node *node, const struct fuse_in_header *head)
{
	/* Each of the two mounts has its own cache. */
	uint64_t directory = head->nodeid | (head->unique & OF_SYSTEM);
	struct fuse_open_out opened = handles_open_directory(&node->handles, directory);
	answer_kernel(node, head, 0, &opened, sizeof opened);
}

/*
 * The kernel asks for attributes after each change, and after a read, for the time of it. They have come ahead.
 * Before each read behind the end of a file, it asks for the size. Assemblers read so after each write, and of a file
 * that was just made, the node knows the size itself. False: the caller's machine must be asked.
 */
static bool answer_attributes(struct node *node, const struct fuse_in_header *head)
{
	const struct fuse_getattr_in *in = (const void *)(head + 1);
	/* Only requests for the size name an open file. */
	bool is_size = (in->getattr_flags & FUSE_GETATTR_FH) != 0;
	const struct fuse_attr_out *known = map_get(&node->prefetched.attributes, head->nodeid);
	if (is_of_system(head) || known == NULL || (known->attr_valid == 0 && !is_size))
		return false;
	answer_kernel(node, head, 0, known, sizeof *known);
	return true;
}

/* By the other mount, an OPEN comes before it, which has given the content to the kernel already. */
static bool answer_read(struct node *node, const struct fuse_in_header *head)
{
	const struct fuse_read_in *in = (const void *)(head + 1);
	size_t length;
	const void *content = prefetched_find(&node->prefetched, head->nodeid, in, &length);
	if (content == NULL)
		return false;
	answer_kernel(node, head, 0, content, length);
	if (is_of_system(head) && in->offset == 0)
		wire_send(&node->wire, MESSAGE_OPENED, &head->nodeid, sizeof head->nodeid, NULL, 0);
	return true;
}

static bool answer_lookup(const struct node *node, const struct fuse_in_header *head)
{
	static const struct fuse_entry_out missing = {.entry_valid = FOREVER_SECONDS};
	const struct prefetched *prefetched = &node->prefetched;
	bool is_removed = head->nodeid == prefetched->removed_from && !is_of_system(head) &&
	                  strcmp((const char *)(head + 1), prefetched->removed) == 0;
	if (is_removed)
		answer_kernel(node, head, 0, &missing, sizeof missing);
	return is_removed;
}

void note_list_end(struct node *node, const struct list_end *end, size_t length)
{
	if (length == sizeof *end && end->request == node->list_end.request)
		node->list_end = *end;
}

static bool answer_list(struct node *node, const struct fuse_in_header *head)
{
	const struct fuse_read_in *in = (const void *)(head + 1);
	const struct list_end *end = &node->list_end;
	bool is_end = in->offset > 0 && in->offset == end->offset && head->nodeid == end->directory;
	if (is_end)
		answer_kernel(node, head, 0, "", 0);
	else
		node->list_end = (struct list_end){.request = head->unique};
	return is_end;
}

/* False: only the caller's machine knows the answer, or is told. */
static bool answer_system(struct node *node, const struct fuse_in_header *head)
{
	switch (head->opcode) {
	case FUSE_OPEN:
	case FUSE_FLUSH:
		/* The kernel never asks again, nor does it tell of the last close. */
		answer_kernel(node, head, ENOSYS, "", 0);
		return true;
	case FUSE_INTERRUPT:
		/* Only locks can be interrupted. */
		return true;
	default:
		return false;
	}
}

bool answer_here(struct node *node, const struct fuse_in_header *head)
{
	if (is_of_system(head) && answer_system(node, head))
		return true;
	switch (head->opcode) {
	case FUSE_INIT:
		answer_init(node, head);
		return true;
	case FUSE_OPEN:
		open_file(node, head);
		return true;
	case FUSE_GETATTR:
		return answer_attributes(node, head);
	case FUSE_LOOKUP:
		return answer_lookup(node, head);
	case FUSE_READ:
		return answer_read(node, head);
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
		return answer_list(node, head);
	case FUSE_OPENDIR:
		open_directory(node, head);
		return true;
	case FUSE_RELEASEDIR:
		handles_release_directory(&node->handles, ((const struct fuse_release_in *)(head + 1))->fh);
		answer_kernel(node, head, 0, "", 0);
		return true;
	case FUSE_GETXATTR:
	case FUSE_LISTXATTR:
	case FUSE_SETXATTR:
	case FUSE_REMOVEXATTR:
		/* The kernel never asks again. */
		answer_kernel(node, head, ENOSYS, "", 0);
		return true;
	case FUSE_IOCTL:
		/* Python asks for each file that it loads whether it is a terminal. */
		answer_kernel(node, head, ENOTTY, "", 0);
		return true;
	case FUSE_FLUSH:
	case FUSE_RELEASE:
		if (head->opcode == FUSE_FLUSH ? !is_plain_flush(node, head) : finish_handle(node, head))
			return false;
		answer_kernel(node, head, 0, "", 0);
		return true;
	default:
		return false;
	}
}
