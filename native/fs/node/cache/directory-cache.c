/* Stores the listings of the directory cache, and applies changes to them. */
#include "directory-cache.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "memory.h"
#include "node/kernel/fuse-messages.h"
#include "node/kernel/invalidations.h"

/* The shortest limit on names among common filesystems, that of eCryptfs. Longer names may give ENAMETOOLONG. */
enum { PORTABLE_NAME_MAX = 143 };

static const uint64_t system_bits[] = {0, SYSTEM_MOUNT_BIT};
enum { VIEW_COUNT = sizeof system_bits / sizeof system_bits[0] };

/* Hashes a name with FNV-1a, folding ASCII letters to lowercase. */
static uint64_t hash_name(const char *name)
{
	uint64_t hash = UINT64_C(0xcbf29ce484222325);
	for (; *name != '\0'; name += 1)
		hash = (hash ^ ((uint8_t)*name | 0x20)) * UINT64_C(0x100000001b3);
	return hash;
}

struct listing *get_listing(struct directory_cache *cache, uint64_t directory, uint64_t system_bit)
{
	struct listing *listing = map_get(&cache->listings, directory | system_bit);
	if (listing != NULL)
		return listing;
	listing = allocate(1, sizeof *listing);
	*listing = (struct listing){.directory = directory, .system_bit = system_bit};
	map_put(&cache->listings, directory | system_bit, listing);
	return listing;
}

struct cached_entry *find_entry(const struct listing *listing, const char *name)
{
	struct cached_entry *entry = map_get(&listing->entries, hash_name(name));
	while (entry != NULL && strcmp(entry->listed->text, name) != 0)
		entry = entry->next;
	return entry;
}

static struct cached_entry *insert_entry(struct listing *listing, const char *name, size_t listed_size)
{
	struct cached_entry *entry = allocate(1, sizeof *entry + listed_size);
	entry->listed = (void *)(entry + 1);
	memcpy(entry->listed->text, name, strlen(name) + 1);
	entry->next = map_get(&listing->entries, hash_name(name));
	map_put(&listing->entries, hash_name(name), entry);
	return entry;
}

struct cached_entry *get_entry(struct listing *listing, const char *name)
{
	struct cached_entry *entry = find_entry(listing, name);
	return entry != NULL ? entry
	                     : insert_entry(listing, name, sizeof(struct listed_entry) + strlen(name) + 1);
}

/*
 * Returns true if some filesystem could resolve the name although it is not listed: by Unicode normalization, as a
 * short name or by a trailing dot on FAT, or as the hidden snapshot directory of ZFS.
 */
static bool may_be_alias(const char *name)
{
	size_t length = strlen(name);
	for (size_t i = 0; i < length; i += 1)
		if ((uint8_t)name[i] >= 0x80 || (name[i] == '~' && i + 1 < length))
			return true;
	return length > PORTABLE_NAME_MAX || name[length - 1] == '.' || strcmp(name, ".zfs") == 0;
}

bool is_absent(const struct listing *listing, const char *name)
{
	if (!listing->is_complete || may_be_alias(name))
		return false;
	/* The directory may ignore case. */
	const struct cached_entry *each = map_get(&listing->entries, hash_name(name));
	while (each != NULL && (each->state == ENTRY_ABSENT || strcasecmp(each->listed->text, name) != 0))
		each = each->next;
	return each == NULL;
}

static void set_state(struct directory_cache *cache, uint64_t system_bit, struct cached_entry *entry,
                      enum entry_state state)
{
	if (entry->state == ENTRY_READY) {
		map_remove(&cache->ready_entries, entry->listed->lookup.nodeid | system_bit);
		/* The root of a mount has no lookup count. */
		if (!is_mount_point(&entry->listed->lookup))
			send_forget(cache->server, entry->listed->lookup.nodeid);
	}
	entry->state = state;
}

struct fuse_entry_out take_entry(struct directory_cache *cache, const struct listing *listing,
                                 struct cached_entry *entry)
{
	map_remove(&cache->ready_entries, entry->listed->lookup.nodeid | listing->system_bit);
	entry->state = ENTRY_PRESENT;
	return entry->listed->lookup;
}

static void drop_negative_dentry(struct directory_cache *cache, const struct listing *listing,
                                 struct cached_entry *entry)
{
	if (!entry->has_negative_dentry)
		return;
	struct dentry_invalidation message =
		make_dentry_invalidation(listing->directory, entry->listed->text);
	broadcast_invalidation(cache->connections, &message.header);
	entry->has_negative_dentry = false;
}

/* Removes the entries of a listing. With `keeps_negatives`, those that the kernel has cached as absent remain. */
static void clear_listing(struct directory_cache *cache, struct listing *listing, bool keeps_negatives)
{
	struct map old = listing->entries;
	free(listing->ordered);
	*listing = (struct listing){.directory = listing->directory, .system_bit = listing->system_bit};
	MAP_FOR_EACH (struct cached_entry, entry, &old)
		for (struct cached_entry *next; entry != NULL; entry = next) {
			next = entry->next;
			set_state(cache, listing->system_bit, entry, ENTRY_ABSENT);
			if (keeps_negatives && entry->has_negative_dentry)
				get_entry(listing, entry->listed->text)->has_negative_dentry = true;
			else
				drop_negative_dentry(cache, listing, entry);
			free(entry);
		}
	map_clear(&old);
}

static void hold_response(struct directory_cache *cache, const struct listing *listing,
                          struct cached_entry *entry)
{
	const struct listed_entry *listed = entry->listed;
	uint64_t nodeid = listed->lookup.nodeid;
	/* Only one name of a file is ready, so that a change to the file has one entry to update. */
	struct cached_entry *other = map_get(&cache->ready_entries, nodeid | listing->system_bit);
	if (other != NULL)
		set_state(cache, listing->system_bit, other, ENTRY_PRESENT);
	entry->state = ENTRY_READY;
	map_put(&cache->ready_entries, nodeid | listing->system_bit, entry);
	if (listed->target_length > 0 && map_get(&cache->link_targets, nodeid) == NULL)
		map_put(&cache->link_targets, nodeid, copy_string(listed->text + listed->name_length + 1));
	/* The file server would not report a change to what it has declared uncacheable. */
	if (listed->lookup.entry_valid == 0 ||
	    (listed->lookup.attr_valid == 0 && !is_mount_point(&listed->lookup)))
		set_state(cache, listing->system_bit, entry, ENTRY_PRESENT);
}

static void add_entry(struct directory_cache *cache, struct listing *listing,
                      const struct listed_entry *listed)
{
	struct cached_entry *previous = find_entry(listing, listed->text);
	if (previous != NULL) {
		drop_negative_dentry(cache, listing, previous);
		set_state(cache, listing->system_bit, previous, ENTRY_ABSENT);
	}
	struct cached_entry *entry = insert_entry(listing, listed->text, get_listed_entry_size(listed));
	memcpy(entry->listed, listed, get_listed_entry_size(listed));
	entry->state = ENTRY_PRESENT;
	if (listed->lookup.nodeid != 0)
		hold_response(cache, listing, entry);
	if (listed->cookie == 0)
		return;
	/* Double the capacity when the count is 0, 1, 3, 7 and so on. */
	size_t count = listing->ordered_count++;
	if ((count & (count + 1)) == 0)
		listing->ordered = reallocate(listing->ordered, 2 * count + 2, sizeof entry);
	listing->ordered[count] = entry;
}

bool add_listing(struct directory_cache *cache, const struct listing_header *header, size_t length)
{
	struct listing *listing =
		get_listing(cache, header->directory, header->flags & LISTING_SYSTEM ? SYSTEM_MOUNT_BIT : 0);
	if (header->flags & LISTING_FIRST)
		clear_listing(cache, listing, true);
	const struct listed_entry *each;
	for (size_t at = sizeof *header; at < length; at += get_listed_entry_size(each)) {
		each = (const void *)((const uint8_t *)header + at);
		if (length - at < sizeof *each || length - at < get_listed_entry_size(each))
			return false;
		add_entry(cache, listing, each);
	}
	if (header->flags & LISTING_LAST)
		listing->is_complete = listing->is_unchanged = true;
	return true;
}

void change_name(struct directory_cache *cache, uint64_t directory, const char *name, enum name_change change)
{
	static const enum entry_state states[] = {[NAME_CREATED_LOCALLY] = ENTRY_STALE,
	                                          [NAME_CREATED_REMOTELY] = ENTRY_PRESENT,
	                                          [NAME_REMOVED_REMOTELY] = ENTRY_ABSENT};
	for (size_t i = 0; i < VIEW_COUNT; i += 1) {
		struct listing *listing = map_get(&cache->listings, directory | system_bits[i]);
		if (listing == NULL || !listing->is_complete)
			continue;
		struct cached_entry *entry = get_entry(listing, name);
		set_state(cache, listing->system_bit, entry, states[change]);
		listing->is_unchanged = false;
		/* The kernel updates the dentry of a name that it has created itself, which is never on a system mount. */
		if (change == NAME_CREATED_REMOTELY && listing->system_bit == 0)
			entry->has_negative_dentry = false;
		drop_negative_dentry(cache, listing, entry);
	}
}

void release_entries(struct directory_cache *cache, uint64_t nodeid, enum entry_state state)
{
	for (size_t i = 0; i < VIEW_COUNT; i += 1) {
		struct cached_entry *entry = map_get(&cache->ready_entries, nodeid | system_bits[i]);
		if (entry != NULL)
			set_state(cache, system_bits[i], entry, state);
	}
}

void invalidate_listed_inode(struct directory_cache *cache, uint64_t nodeid)
{
	release_entries(cache, nodeid, ENTRY_STALE);
	/* The file server reports the removal of a name that it has no dentry for only in this way. */
	for (size_t i = 0; i < VIEW_COUNT; i += 1) {
		struct listing *listing = map_get(&cache->listings, nodeid | system_bits[i]);
		if (listing != NULL)
			listing->is_unchanged = false;
	}
}

void update_listed_attributes(struct directory_cache *cache, const struct pushed_attributes *pushed)
{
	for (size_t i = 0; i < VIEW_COUNT; i += 1) {
		struct cached_entry *entry = map_get(&cache->ready_entries, pushed->nodeid | system_bits[i]);
		if (entry == NULL || is_mount_point(&entry->listed->lookup))
			continue;
		/* A read-only mount shows other owners. */
		if (pushed->attributes.attr_valid == 0 ||
		    (system_bits[i] != 0 && !cache->connections->is_for_recipes))
			set_state(cache, system_bits[i], entry, ENTRY_PRESENT);
		else
			entry->listed->lookup.attr = pushed->attributes.attr;
	}
}

void release_all_entries(struct directory_cache *cache)
{
	struct map ready = cache->ready_entries;
	cache->ready_entries = (struct map){0};
	MAP_FOR_EACH (struct cached_entry, entry, &ready)
		set_state(cache, 0, entry, ENTRY_STALE);
	map_clear(&ready);
}

void drop_listing(struct directory_cache *cache, uint64_t nodeid)
{
	free(map_remove(&cache->link_targets, nodeid));
	for (size_t i = 0; i < VIEW_COUNT; i += 1) {
		struct listing *listing = map_remove(&cache->listings, nodeid | system_bits[i]);
		if (listing != NULL)
			clear_listing(cache, listing, false);
		free(listing);
	}
}
