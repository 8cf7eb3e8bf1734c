/* Builds responses from the directory cache, and decides when to request a directory's listing. */
#include "directory-requests.h"

#include <string.h>

#include "memory.h"
#include "node/kernel/fuse-device.h"
#include "node/kernel/fuse-messages.h"
#include "repeated-lookups.h"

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

static void request_listing(struct directory_cache *cache, const struct fuse_in_header *cause,
                            uint32_t names_max)
{
	struct list_in in = {.names_max = names_max, .is_being_read = cause->opcode != FUSE_LOOKUP};
	struct fuse_in_header header = {.len = sizeof header + sizeof in,
	                                .opcode = OPCODE_LIST,
	                                .unique = cause->unique & SYSTEM_MOUNT_BIT,
	                                .nodeid = cause->nodeid,
	                                .pid = find_origin(cache->commands, (pid_t)cause->pid).command};
	send_own_request(cache->server, &header, &in);
}

static void record_miss(struct directory_cache *cache, const struct fuse_in_header *request,
                        struct listing *listing)
{
	unsigned count = ++listing->miss_count;
	bool is_power_of_two = (count & (count - 1)) == 0;
	if (!listing->is_complete && count == 1)
		request_listing(cache, request, SMALL_LISTING_NAMES_MAX);
	else if (listing->is_complete ? count == STALE_MISSES_MIN + listing->ordered_count / 16
	                              : count >= LARGE_DIRECTORY_MISSES && is_power_of_two)
		request_listing(cache, request, LISTING_NAMES_MAX);
}

static struct fuse_out_header *try_lookup(struct directory_cache *cache, const struct fuse_in_header *request,
                                          struct listing *listing)
{
	const char *name = (const char *)(request + 1);
	struct cached_entry *entry = find_entry(listing, name);
	struct lookup_response response = {.header = make_response_header(request, 0, sizeof response.entry)};
	if (entry != NULL && repeat_lookup(cache, entry, &response.entry))
		return copy_bytes(&response, sizeof response);
	if (entry != NULL && entry->state == ENTRY_READY) {
		response.entry = take_entry(cache, listing, entry);
	} else if (!is_absent(listing, name)) {
		if (!listing->is_complete || (entry != NULL && entry->state == ENTRY_STALE))
			record_miss(cache, request, listing);
		if (entry != NULL && entry->state == ENTRY_STALE)
			entry->state = ENTRY_PRESENT;
		return NULL;
	} else if (listing->entries.count < ENTRIES_MAX) {
		get_entry(listing, name)->has_negative_dentry = true;
		response.entry.entry_valid = FOREVER_SECONDS;
	}
	return copy_bytes(&response, sizeof response);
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
static size_t write_dirent(struct directory_cache *cache, const struct listing *listing,
                           struct cached_entry *entry, struct fuse_direntplus *out, size_t capacity)
{
	const struct listed_entry *listed = entry->listed;
	size_t length = FUSE_DIRENT_ALIGN(FUSE_NAME_OFFSET_DIRENTPLUS + listed->name_length);
	if (length > capacity)
		return 0;
	if (entry->state == ENTRY_READY && !is_mount_point(&listed->lookup))
		out->entry_out = take_entry(cache, listing, entry);
	out->dirent =
		(struct fuse_dirent){listed->inode_number, listed->cookie, listed->name_length, listed->type};
	memcpy(out->dirent.name, listed->text, listed->name_length);
	return length;
}

static struct fuse_out_header *try_readdir(struct directory_cache *cache, struct fuse_in_header *request,
                                           struct listing *listing)
{
	struct fuse_read_in *in = (void *)(request + 1);
	if (!listing->is_unchanged) {
		if (in->offset == 0) {
			request_listing(cache, request, LISTING_NAMES_MAX);
			in->size = in->size < FIRST_READDIR_BYTES ? in->size : FIRST_READDIR_BYTES;
		}
		return NULL;
	}
	struct fuse_out_header *response = allocate(1, sizeof *response + in->size);
	uint8_t *body = (uint8_t *)(response + 1);
	size_t length = 0, written = 1;
	for (size_t i = seek_listing(listing, in->offset); i < listing->ordered_count && written > 0;
	     i += 1) {
		written = write_dirent(cache, listing, listing->ordered[i], (void *)(body + length),
		                       in->size - length);
		length += written;
	}
	*response = make_response_header(request, 0, length);
	return response;
}

struct fuse_out_header *query_directory_cache(struct directory_cache *cache, struct fuse_in_header *header)
{
	struct listing *listing = get_listing(cache, header->nodeid, header->unique & SYSTEM_MOUNT_BIT);
	return header->opcode == FUSE_LOOKUP ? try_lookup(cache, header, listing)
	                                     : try_readdir(cache, header, listing);
}
