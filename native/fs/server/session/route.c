/* Routes each request to the worker whose filesystem contains the request's inode. Runs in the main thread. */

#include "server/operations/request.h"

struct filesystem *find_filesystem(struct server *server, uint64_t number)
{
	pthread_mutex_lock(&server->lock);
	struct filesystem *fs = number < server->filesystem_count ? server->filesystems[number] : NULL;
	pthread_mutex_unlock(&server->lock);
	return fs;
}

void post_to_all_filesystems(struct server *server, task_function *run, const void *bytes, size_t length)
{
	struct filesystem *fs;
	for (uint64_t number = 0; (fs = find_filesystem(server, number)) != NULL; number += 1)
		if (fs->is_used)
			post_task(fs, create_task(server, run, bytes, length));
}

static void run_forget(struct filesystem *fs, struct task *task)
{
	const struct fuse_forget_one *each = (const void *)task->bytes;
	for (size_t i = 0; i < task->length / sizeof *each; i += 1) {
		struct inode *inode = inode_find(&fs->inodes, each[i].nodeid);
		if (inode != NULL)
			forget_inode(fs, inode, each[i].nlookup);
	}
	free_task(fs->server, task);
}

/* Posts one task for each run of inodes that are on the same filesystem. */
static void route_forgets(struct server *server, const struct fuse_forget_one *each, size_t count)
{
	for (size_t start = 0, end = 0; start < count; start = end) {
		uint64_t number = each[start].nodeid >> FILESYSTEM_SHIFT;
		while (end < count && each[end].nodeid >> FILESYSTEM_SHIFT == number)
			end += 1;
		struct filesystem *fs = find_filesystem(server, number);
		if (fs != NULL)
			post_task(fs, create_task(server, run_forget, each + start,
			                          (end - start) * sizeof *each));
	}
}

static void run_interrupt(struct filesystem *fs, struct task *task)
{
	interrupt_lock_request(fs, ((const struct fuse_interrupt_in *)(const void *)task->bytes)->unique);
	free_task(fs->server, task);
}

/* Routes the requests that address no single inode and take no response. Returns false for all others. */
static bool route_one_way_request(struct server *server, const struct fuse_in_header *header)
{
	size_t length = header->len - sizeof *header;
	const struct fuse_forget_in *single = (const void *)(header + 1);
	const struct fuse_batch_forget_in *batch = (const void *)(header + 1);
	const struct fuse_forget_one *each = (const void *)(batch + 1);
	switch (header->opcode) {
	case FUSE_FORGET:
		if (length >= sizeof *single)
			route_forgets(server, &(struct fuse_forget_one){header->nodeid, single->nlookup}, 1);
		return true;
	case FUSE_BATCH_FORGET:
		if (length >= sizeof *batch && batch->count <= (length - sizeof *batch) / sizeof *each)
			route_forgets(server, each, batch->count);
		return true;
	case FUSE_INTERRUPT:
		if (length >= sizeof(struct fuse_interrupt_in))
			post_to_all_filesystems(server, run_interrupt, header + 1,
			                        sizeof(struct fuse_interrupt_in));
		return true;
	default:
		return false;
	}
}

bool route_request(struct server *server, const uint8_t *bytes, size_t length)
{
	const struct fuse_in_header *header = (const void *)bytes;
	if (length < sizeof *header || header->len != length)
		return false;
	server->request_count += 1;
	if (route_one_way_request(server, header))
		return true;
	struct filesystem *fs = find_filesystem(server, header->nodeid >> FILESYSTEM_SHIFT);
	/* A worker responds even to a forged nodeid, because workers wait while the send queue is congested. */
	if (fs == NULL)
		fs = find_filesystem(server, 0);
	struct task *task = create_task(server, dispatch_request, bytes, length);
	task->sequence = server->request_count;
	post_request(fs, task);
	return true;
}

static void run_prefetch_hit(struct filesystem *fs, struct task *task)
{
	const struct opened_file *opened = (const void *)task->bytes;
	struct inode *inode = inode_find(&fs->inodes, opened->nodeid);
	/* With a descriptor, a running program keeps its content when its file is replaced. */
	fs->needs_release = true;
	bool is_open = inode != NULL && !fs->server->policy.is_suspended && open_inode(fs, inode) == 0;
	/* Otherwise the node either has no content and is about to ask for it, or has asked already. */
	if (is_open && inode->watch >= 0 && inode->has_cached_content)
		record_read(fs, inode, (uint32_t)opened->command);
	else if (is_open)
		record_program_use(fs, inode);
	free_task(fs->server, task);
}

void route_prefetch_hit(struct server *server, const struct opened_file *opened)
{
	struct filesystem *fs = find_filesystem(server, opened->nodeid >> FILESYSTEM_SHIFT);
	if (fs != NULL)
		post_task(fs, create_task(server, run_prefetch_hit, opened, sizeof *opened));
}
