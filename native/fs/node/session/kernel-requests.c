/* Dispatches each request from the kernel: to the fast path, to the block cache, or else to the file server. */
#include "kernel-requests.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>

#include "fast-path.h"
#include "held-requests.h"
#include "memory.h"
#include "node/cache/block-reads.h"
#include "node/kernel/foreign-inodes.h"
#include "node/kernel/fuse-device.h"
#include "passthrough.h"
#include "responses.h"

static void serve_read(struct remote_fs *fs, struct manifest *manifest, struct waiting_read read)
{
	struct iovec data;
	bool is_volatile = has_twin(&fs->twins, manifest->nodeid);
	enum read_result result = read_from_blocks(&fs->manifests, manifest, read, is_volatile, &data);
	if (result == READ_READY)
		kernel_respond(fs, &read.header, 0, data.iov_base, data.iov_len);
	if (result == READ_UNCACHED)
		send_or_defer_request(fs, &read.header, read.command);
	else
		fetch_ahead(&fs->manifests, manifest, get_reader(&read));
}

static bool changes_temporary_file(const struct remote_fs *fs, const struct fuse_in_header *header)
{
	/* struct fuse_rename2_in starts with the new directory too. */
	const struct fuse_rename_in *rename = (const void *)(header + 1);
	bool is_rename = header->opcode == FUSE_RENAME || header->opcode == FUSE_RENAME2;
	return may_have_lineage(header->opcode) &&
	       (has_hint(&fs->inodes, header->nodeid, HINT_TEMPORARY) ||
	        (is_rename && has_hint(&fs->inodes, rename->newdir, HINT_TEMPORARY)));
}

static void send_with_lineage(struct remote_fs *fs, const struct fuse_in_header *header,
                              const struct origin *origin, uint32_t command)
{
	uint32_t pids[LINEAGE_MAX];
	size_t lineage_bytes = list_lineage(&fs->commands, origin, pids) * sizeof pids[0];
	struct fuse_in_header *extended = allocate(1, header->len + lineage_bytes);
	memcpy(extended, header, header->len);
	memcpy((uint8_t *)extended + header->len, pids, lineage_bytes);
	extended->len += (uint32_t)lineage_bytes;
	send_or_defer_request(fs, extended, command);
	free(extended);
}

static void forward_request(struct remote_fs *fs, struct fuse_in_header *header)
{
	struct handle *handle = handles_find_for_request(&fs->handles, header);
	struct origin origin =
		find_request_origin(&fs->commands, header, handle == NULL ? NULL : &handle->origin);
	if (!make_pending(fs, header, origin))
		return;
	uint32_t command = origin.command | (origin.is_daemon ? DAEMON_BIT : 0);
	struct manifest *manifest = begin_block_read(&fs->manifests, header);
	const struct fuse_read_in *in = (const void *)(header + 1);
	if (manifest != NULL)
		serve_read(fs, manifest,
		           (struct waiting_read){.command = command, .header = *header, .in = *in});
	else if (changes_temporary_file(fs, header))
		send_with_lineage(fs, header, &origin, command);
	else
		send_or_defer_request(fs, header, command);
	/* A cached read or an early acknowledgment has ended the request by now. */
	struct pending_request *request = map_get(&fs->pending.by_id, header->unique);
	if (request != NULL)
		request->wait = WAIT_RESPONSE;
}

static void handle_request(struct remote_fs *fs, struct connection *connection, struct fuse_in_header *header)
{
	recent_record_request(&fs->recent, header);
	if (try_replayed_request(&fs->replayer, connection, header) ||
	    try_staging_request(&fs->submounts.mounters, connection, header))
		return;
	inspect_request(connection, header);
	open_files_record_request(&fs->open_files, header);
	if (header->opcode == FUSE_OPEN && is_file_unverified(&fs->open_files, header->nodeid))
		invalidate_manifest(&fs->manifests, header->nodeid, OUTCOME_HIT);
	/* The kernel caches no pages of a foreign inode. */
	if (connection->system_bit == 0 && !is_foreign(connection, header))
		twins_record_request(&fs->twins, header);
	/* The kernel has the inode already, and its attributes may be newer than those of a listing. */
	if (!is_query(header->opcode))
		release_entries(&fs->directories, header->nodeid, ENTRY_PRESENT);
	if (!try_fast_path(fs, header))
		forward_request(fs, header);
}

bool handle_kernel_requests(struct remote_fs *fs, struct connection *connection)
{
	_Alignas(uint64_t) static uint8_t bytes[MESSAGE_BYTES_LIMIT];
	/*
	 * Read in batches, since most programs soon send another request. Limit the batch, so that messages
	 * from the file server are not starved.
	 */
	for (int count = 0; count < 16; count += 1) {
		if (!kernel_receive(connection, bytes, sizeof bytes))
			return errno == EAGAIN || errno == EINTR || errno == ENOENT;
		if (!try_hold_request(fs, (void *)bytes))
			handle_request(fs, connection, (void *)bytes);
	}
	return true;
}

void dispatch_held_requests(struct remote_fs *fs)
{
	for (struct fuse_in_header *each; (each = release_held_request(fs)) != NULL; free(each)) {
		struct connection *connection = find_request_connection(&fs->connections, each->unique);
		if (connection != NULL)
			handle_request(fs, connection, each);
	}
}

void retry_waiting_reads(struct remote_fs *fs, struct manifest *manifest)
{
	struct waiting_read *read = manifest->waiting_reads;
	manifest->waiting_reads = NULL;
	for (struct waiting_read *next; read != NULL; read = next) {
		next = read->next;
		serve_read(fs, manifest, *read);
		free(read);
	}
}
