/*
 * Finds out which bytes a process has changed through a shared mapping. The kernel reports only whole pages.
 * So a file that is open for reading and writing, as such a mapping requires, has a "twin": a copy of what the
 * kernel's page cache would hold without any mapping. A write-back is compared with the twin (block-diff.h).
 *
 * The twin must cover every cached page. It follows each request that fills or changes the page cache, and the
 * kernel drops the pages that it cached before the twin existed.
 */
#include "twins.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "memory.h"
#include "node/kernel/invalidations.h"
#include "wire/block-diff.h"

/*
 * The amount that a twin may put into memory for lack of disk space. It is then evicted, along with the cached pages.
 */
enum { EXCESS_BYTES_MAX = 32 * 1024 * 1024 };

struct twin {
	struct sparse_copy content;
	/* The number of handles that are open for reading and writing. */
	unsigned handle_count;
	/*
	 * The handle during whose open the kernel drops the older pages. The first request on that handle shows that
	 * the kernel has finished, and that the twin is complete.
	 */
	uint64_t clearing_handle;
	bool is_complete;
	/* True if the file has been opened, not only created. Only such a file is likely to be opened again. */
	bool is_worth_retaining;
};

/* A request whose response affects a twin. */
struct twin_request {
	struct fuse_in_header header;
	union {
		struct fuse_open_in open;
		struct fuse_read_in read;
		struct fuse_setattr_in setattr;
		struct fuse_fallocate_in fallocate;
	};
};

static bool is_read_write(uint32_t flags)
{
	return (flags & O_ACCMODE) == O_RDWR;
}

static void await_response(struct twins *twins, const struct fuse_in_header *header)
{
	struct twin_request *request = allocate(1, sizeof *request);
	memcpy(request, header, header->len < sizeof *request ? header->len : sizeof *request);
	map_put(&twins->requests, header->unique, request);
}

void twins_forget(struct twins *twins, uint64_t nodeid)
{
	struct twin *twin = map_get(&twins->by_nodeid, nodeid);
	if (twin == NULL || twin->handle_count > 0)
		return;
	copy_drop_older(&twins->store, &twin->content, UINT64_MAX);
	map_remove(&twins->by_nodeid, nodeid);
	free(twin);
}

/* Retains the twins of the last few closed files, so that a database keeps its cache between commands. */
static void release_handle(struct twins *twins, struct twin *twin, uint64_t nodeid)
{
	twin->handle_count -= 1;
	if (!twin->is_worth_retaining) {
		twins_forget(twins, nodeid);
		return;
	}
	size_t at = 0;
	while (at < RETAINED_TWINS_MAX - 1 && twins->retained[at] != nodeid)
		at += 1;
	if (twins->retained[at] != nodeid)
		twins_forget(twins, twins->retained[at]);
	memmove(twins->retained + 1, twins->retained, at * sizeof nodeid);
	twins->retained[0] = nodeid;
}

/* The notice that the kernel has dropped the pages that it had before `generation`. */
struct twin_eviction {
	uint64_t nodeid;
	uint64_t generation;
};

/* Frees the copies of the pages that the kernel has dropped. */
static void finish_eviction(void *context, void *data)
{
	struct twins *twins = context;
	const struct twin_eviction *eviction = data;
	struct twin *twin = map_get(&twins->by_nodeid, eviction->nodeid);
	if (twin != NULL)
		copy_drop_older(&twins->store, &twin->content, eviction->generation);
}

/*
 * Stores content in a twin. If the twin has outgrown both the memory and the disk, makes the kernel drop the
 * file's pages, after which finish_eviction frees their copies.
 */
static void store_content(struct twins *twins, struct twin *twin, uint64_t nodeid, uint64_t offset,
                          const void *bytes, size_t length)
{
	copy_write(&twins->store, &twin->content, offset, bytes, length);
	if (twin->content.excess_bytes < EXCESS_BYTES_MAX)
		return;
	twin->content.excess_bytes = 0;
	struct connection *connection = find_connection(twins->connections, nodeid >> FILESYSTEM_SHIFT, 0);
	if (connection == NULL)
		return;
	struct twin_eviction eviction = {nodeid, ++twins->store.generation};
	queue_inode_invalidation(&connection->content_notifier, nodeid);
	void *data = copy_bytes(&eviction, sizeof eviction);
	task_queue_add(&connection->content_notifier,
	               (struct task){.complete = finish_eviction, .context = twins, .data = data});
}

/* Appends the differences from the twin to a write-back. Returns false if the twin is unreadable. */
static bool append_diffs(const struct twins *twins, const struct twin *twin, struct fuse_in_header *header)
{
	struct fuse_write_in *in = (void *)(header + 1);
	uint8_t *data = (uint8_t *)(in + 1);
	struct block_diff *diffs = (void *)(data + in->size);
	for (size_t at = 0; at < in->size; at += DIFF_BLOCK_BYTES) {
		uint8_t previous[DIFF_BLOCK_BYTES];
		size_t length = in->size - at < sizeof previous ? in->size - at : sizeof previous;
		if (!copy_read(&twins->store, &twin->content, in->offset + at, previous, length))
			return false;
		diffs[at / DIFF_BLOCK_BYTES] = diff_block(previous, data + at, length);
	}
	header->len += (uint32_t)(count_blocks(in->size) * sizeof *diffs);
	return true;
}

static void record_write(struct twins *twins, struct twin *twin, struct fuse_in_header *header)
{
	const struct fuse_write_in *in = (const void *)(header + 1);
	/* The file server rejects a write-back that comes without differences, and reports the error. */
	if (in->write_flags & FUSE_WRITE_CACHE && !append_diffs(twins, twin, header))
		return;
	/* Only O_DIRECT requests carry a lock owner. They bypass the page cache. */
	if ((in->write_flags & FUSE_WRITE_LOCKOWNER) == 0)
		store_content(twins, twin, header->nodeid, in->offset, in + 1, in->size);
}

static void record_file_request(struct twins *twins, struct twin *twin, struct fuse_in_header *header)
{
	const void *in = header + 1;
	uint32_t opcode = header->opcode;
	/* These requests all start with the handle. */
	if (opcode == FUSE_READ || opcode == FUSE_WRITE || opcode == FUSE_FLUSH)
		twin->is_complete = twin->is_complete || *(const uint64_t *)in == twin->clearing_handle;
	if (opcode == FUSE_WRITE)
		record_write(twins, twin, header);
	else if (opcode == FUSE_RELEASE && is_read_write(((const struct fuse_release_in *)in)->flags))
		release_handle(twins, twin, header->nodeid);
	else if (opcode == FUSE_OPEN || opcode == FUSE_SETATTR || opcode == FUSE_FALLOCATE ||
	         (opcode == FUSE_READ &&
	          !(((const struct fuse_read_in *)in)->read_flags & FUSE_READ_LOCKOWNER)))
		await_response(twins, header);
}

void twins_record_request(struct twins *twins, struct fuse_in_header *header)
{
	uint32_t opcode = header->opcode;
	struct twin *twin = map_get(&twins->by_nodeid, header->nodeid);
	bool is_open = opcode == FUSE_OPEN || opcode == FUSE_CREATE || opcode == OPCODE_TMPFILE;
	/* The request to create a file starts with the same flags as the request to open one. */
	if (is_open && is_read_write(((const struct fuse_open_in *)(header + 1))->flags))
		await_response(twins, header);
	else if (twin != NULL)
		record_file_request(twins, twin, header);
}

static void add_handle(struct twins *twins, uint64_t nodeid, struct fuse_open_out *opened, bool is_created)
{
	struct twin *twin = map_get(&twins->by_nodeid, nodeid);
	if (twin == NULL) {
		twin = allocate(1, sizeof *twin);
		map_put(&twins->by_nodeid, nodeid, twin);
	}
	twin->handle_count += 1;
	twin->is_worth_retaining = !is_created;
	if (twin->is_complete)
		return;
	twin->clearing_handle = opened->fh;
	opened->open_flags &= ~(uint32_t)FOPEN_KEEP_CACHE;
}

/* Applies to a twin what the kernel does to its page cache when a request succeeds. */
static void apply_response(struct twins *twins, struct twin *twin, const struct twin_request *request,
                           const void *body, size_t length)
{
	const uint32_t zeroing_modes = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE;
	struct copy_store *store = &twins->store;
	uint32_t opcode = request->header.opcode;
	if (opcode == FUSE_READ && length <= request->read.size) {
		uint64_t offset = request->read.offset;
		store_content(twins, twin, request->header.nodeid, offset, body, length);
		copy_zero(store, &twin->content, offset + length, offset + request->read.size);
	} else if (opcode == FUSE_OPEN && request->open.flags & O_TRUNC) {
		copy_zero(store, &twin->content, 0, UINT64_MAX);
	} else if (opcode == FUSE_SETATTR && request->setattr.valid & FATTR_SIZE) {
		copy_zero(store, &twin->content, request->setattr.size, UINT64_MAX);
	} else if (opcode == FUSE_FALLOCATE && request->fallocate.mode & zeroing_modes) {
		uint64_t offset = request->fallocate.offset;
		copy_zero(store, &twin->content, offset, offset + request->fallocate.length);
	}
}

static const void *record_success(struct twins *twins, const struct twin_request *request, const void *body,
                                  size_t length, struct create_response *changed)
{
	uint32_t opcode = request->header.opcode;
	struct twin *twin = map_get(&twins->by_nodeid, request->header.nodeid);
	if (twin != NULL)
		apply_response(twins, twin, request, body, length);
	if (opcode == FUSE_OPEN && is_read_write(request->open.flags) && length == sizeof changed->open) {
		add_handle(twins, request->header.nodeid, memcpy(&changed->open, body, length), false);
		return &changed->open;
	}
	if ((opcode == FUSE_CREATE || opcode == OPCODE_TMPFILE) && length == sizeof *changed) {
		memcpy(changed, body, length);
		add_handle(twins, changed->entry.nodeid, &changed->open, true);
		return changed;
	}
	return body;
}

const void *twins_record_response(struct twins *twins, const struct fuse_out_header *header, const void *body,
                                  struct create_response *changed)
{
	struct twin_request *request = map_remove(&twins->requests, header->unique);
	if (request == NULL)
		return body;
	if (header->error == 0)
		body = record_success(twins, request, body, header->len - sizeof *header, changed);
	free(request);
	return body;
}

bool has_twin(const struct twins *twins, uint64_t nodeid)
{
	return map_get(&twins->by_nodeid, nodeid) != NULL;
}
