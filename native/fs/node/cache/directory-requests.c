/* Responds to the kernel from the directory cache, and decides when to request a directory's listing. */
#include <stdlib.h>
#include <string.h>

#include "memory.h"
#include "node/session/mount.h"

enum {
	/* A large directory is requested again after this many lookups, and whenever their number has doubled. */
	LARGE_DIRECTORY_MISSES = 64,
	/* A listing is renewed once this many stale entries have been looked up, plus one for every 16 names. */
	STALE_MISSES_MIN = 4,
	/* Beyond this many names in a listing, the kernel may not cache further missing ones. */
	ENTRIES_MAX = 2 * LISTING_NAMES_MAX,
	/* The part of a directory that the file server returns twice, in its listing and in its response. */
	FIRST_READDIR_BYTES = 4096,
};

static void request_listing(struct remote_fs *fs, const struct fuse_in_header *cause, uint32_t names_max)
{
	struct list_in in = {.names_max = names_max};
	struct fuse_in_header header = {.len = sizeof header + sizeof in,
	                                .opcode = OPCODE_LIST,
	                                .unique = cause->unique & SYSTEM_MOUNT_BIT,
	                                .nodeid = cause->nodeid,
	                                .pid = find_origin(fs, (pid_t)cause->pid).command};
	send_own_request(fs, &header, &in);
}

/* A response that reveals a file must not overtake content invalidations, wherever it comes from. */
static void respond_in_order(struct remote_fs *fs, const struct fuse_in_header *request,
                             struct fuse_out_header *response, size_t body_length)
{
	*response = (struct fuse_out_header){(uint32_t)(sizeof *response + body_length), 0, request->unique};
	/* An invalidation waits for the reads of its file, and so for the end of an outage. The process must stay killable. */
	if (is_invalidating_content(fs) &&
	    !add_pending_request(fs, request, find_request_origin(fs, request, NULL)))
		release_late_response(fs, request, (const uint8_t *)(response + 1), body_length);
	else
		barrier_add(fs, MESSAGE_ORDERED_RESPONSE, response, response->len);
}

static void record_miss(struct remote_fs *fs, const struct fuse_in_header *request, struct listing *listing)
{
	unsigned count = ++listing->miss_count;
	bool is_power_of_two = (count & (count - 1)) == 0;
	if (!listing->is_complete && count == 1)
		request_listing(fs, request, SMALL_LISTING_NAMES_MAX);
	else if (listing->is_complete ? count == STALE_MISSES_MIN + listing->ordered_count / 16
	                              : count >= LARGE_DIRECTORY_MISSES && is_power_of_two)
		request_listing(fs, request, LISTING_NAMES_MAX);
}

static bool try_lookup(struct remote_fs *fs, const struct fuse_in_header *request, struct listing *listing)
{
	const char *name = (const char *)(request + 1);
	struct cached_entry *entry = find_entry(listing, name);
	struct lookup_response response = {0};
	if (entry != NULL && entry->state == ENTRY_READY) {
		response.entry = take_entry(fs, listing, entry);
	} else if (!is_absent(listing, name)) {
		if (!listing->is_complete || (entry != NULL && entry->state == ENTRY_STALE))
			record_miss(fs, request, listing);
		if (entry != NULL && entry->state == ENTRY_STALE)
			entry->state = ENTRY_PRESENT;
		return false;
	} else if (listing->entries.count < ENTRIES_MAX) {
		get_entry(listing, name)->has_negative_dentry = true;
		response.entry.entry_valid = FOREVER_SECONDS;
	}
	respond_in_order(fs, request, &response.header, sizeof response.entry);
	return true;
}

/* Returns the index of the first entry after `cookie`. */
static size_t seek_listing(const struct listing *listing, uint64_t cookie)
{
	size_t low = 0, high = listing->ordered_count;
	while (low < high) {
		size_t middle = low + (high - low) / 2;
		if (listing->ordered[middle]->listed->cookie <= cookie)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Writes a fuse_direntplus to zeroed memory. Returns its length, or 0 if it does not fit. */
static size_t write_dirent(struct remote_fs *fs, const struct listing *listing, struct cached_entry *entry,
                           struct fuse_direntplus *out, size_t capacity)
{
	const struct listed_entry *listed = entry->listed;
	size_t length = FUSE_DIRENT_ALIGN(FUSE_NAME_OFFSET_DIRENTPLUS + listed->name_length);
	if (length > capacity)
		return 0;
	if (entry->state == ENTRY_READY && !is_mount_point(&listed->lookup))
		out->entry_out = take_entry(fs, listing, entry);
	out->dirent =
		(struct fuse_dirent){listed->inode_number, listed->cookie, listed->name_length, listed->type};
	memcpy(out->dirent.name, listed->text, listed->name_length);
	return length;
}

static bool try_readdir(struct remote_fs *fs, struct fuse_in_header *request, struct listing *listing)
{
	struct fuse_read_in *in = (void *)(request + 1);
	if (!listing->is_unchanged) {
		if (in->offset == 0) {
			request_listing(fs, request, LISTING_NAMES_MAX);
			in->size = in->size < FIRST_READDIR_BYTES ? in->size : FIRST_READDIR_BYTES;
		}
		return false;
	}
	struct fuse_out_header *response = allocate(1, sizeof *response + in->size);
	uint8_t *body = (uint8_t *)(response + 1);
	size_t length = 0, written = 1;
	for (size_t i = seek_listing(listing, in->offset); i < listing->ordered_count && written > 0;
	     i += 1) {
		written = write_dirent(fs, listing, listing->ordered[i], (void *)(body + length),
		                       in->size - length);
		length += written;
	}
	respond_in_order(fs, request, response, length);
	free(response);
	return true;
}

bool try_directory_cache(struct remote_fs *fs, struct fuse_in_header *header)
{
	if (header->opcode == FUSE_READLINK) {
		const char *target = map_get(&fs->directories.link_targets, header->nodeid);
		if (target != NULL)
			kernel_respond(fs, header, 0, target, strlen(target));
		return target != NULL;
	}
	struct listing *listing =
		get_listing(&fs->directories, header->nodeid, header->unique & SYSTEM_MOUNT_BIT);
	return header->opcode == FUSE_LOOKUP ? try_lookup(fs, header, listing)
	                                     : try_readdir(fs, header, listing);
}
