/*
 * Implements the index of originals. Files with the same key and ownership share an entry, so that a lookup
 * stays fast in a tree whose files all have the same modification time.
 */
#include "originals.h"

#include <stdlib.h>
#include <string.h>

#include "memory.h"

struct original {
	/* The next entry with the same key, and so with another ownership. */
	struct original *next;
	uint64_t key;
	struct ownership ownership;
	unsigned file_count;
};

struct ownership get_ownership(const struct statx *status)
{
	return (struct ownership){status->stx_uid, status->stx_gid, status->stx_mode & 0777};
}

/* A step of FNV-1a, with the upper half folded back so that `value` may be wider than a byte. */
static uint64_t mix(uint64_t hash, uint64_t value)
{
	hash = (hash ^ value) * UINT64_C(0x100000001b3);
	return hash ^ hash >> 32;
}

/* Ignores the setgid bit, because a new directory inherits it. */
static uint64_t hash_seconds_and_mode(const struct statx *status, uint32_t mode)
{
	return mix(mix(UINT64_C(0xcbf29ce484222325), (uint64_t)status->stx_mtime.tv_sec),
	           mode & (S_IFMT | 0777));
}

static uint64_t hash_name(uint64_t hash, const char *name, size_t length)
{
	for (size_t i = 0; i < length; i += 1)
		hash = mix(hash, (uint8_t)name[i]);
	return mix(hash, length);
}

static struct original *add_entry(struct originals *index, uint64_t key, struct ownership ownership)
{
	struct original *first = map_get(&index->by_key, key), *entry = first;
	while (entry != NULL && memcmp(&entry->ownership, &ownership, sizeof ownership) != 0)
		entry = entry->next;
	if (entry == NULL) {
		entry = allocate(1, sizeof *entry);
		*entry = (struct original){.next = first, .key = key, .ownership = ownership};
		map_put(&index->by_key, key, entry);
	}
	entry->file_count += 1;
	return entry;
}

void originals_put(struct originals *index, struct original_entries *entries, const struct statx *status,
                   uint32_t shown_mode, const char *name)
{
	uint64_t hash = hash_seconds_and_mode(status, shown_mode);
	struct original_entries earlier = *entries;
	pthread_mutex_lock(&index->lock);
	entries->index = index;
	entries->by_time = add_entry(index, mix(hash, status->stx_mtime.tv_nsec), get_ownership(status));
	entries->by_name = add_entry(index, hash_name(hash, name, strlen(name)), get_ownership(status));
	pthread_mutex_unlock(&index->lock);
	originals_remove(&earlier);
}

static void release_entry(struct originals *index, struct original *entry)
{
	entry->file_count -= 1;
	if (entry->file_count > 0)
		return;
	struct original *first = map_get(&index->by_key, entry->key), **link = &first;
	while (*link != entry)
		link = &(*link)->next;
	*link = entry->next;
	map_put(&index->by_key, entry->key, first);
	free(entry);
}

void originals_remove(struct original_entries *entries)
{
	struct originals *index = entries->index;
	if (index == NULL)
		return;
	pthread_mutex_lock(&index->lock);
	release_entry(index, entries->by_time);
	release_entry(index, entries->by_name);
	pthread_mutex_unlock(&index->lock);
	*entries = (struct original_entries){0};
}

static const struct original *find_by_name(const struct originals *index, uint64_t hash, const char *name)
{
	const struct original *entry = NULL;
	size_t name_length = strlen(name);
	for (size_t length = name_length; length > 0 && entry == NULL; length -= 1)
		for (size_t start = 0; start + length <= name_length && entry == NULL; start += 1)
			entry = map_get(&index->by_key, hash_name(hash, name + start, length));
	return entry;
}

enum original_match originals_find(struct originals *index, const struct statx *copy, const char *name,
                                   bool may_be_rounded, struct ownership *found)
{
	uint64_t hash = hash_seconds_and_mode(copy, copy->stx_mode);
	enum original_match match = ORIGINAL_NONE;
	pthread_mutex_lock(&index->lock);
	const struct original *entry = map_get(&index->by_key, mix(hash, copy->stx_mtime.tv_nsec));
	if (entry == NULL ? may_be_rounded : entry->next != NULL) {
		const struct original *named = find_by_name(index, hash, name);
		entry = named != NULL ? named : entry;
	}
	if (entry != NULL) {
		*found = entry->ownership;
		match = entry->next == NULL ? ORIGINAL_FOUND : ORIGINAL_AMBIGUOUS;
	}
	pthread_mutex_unlock(&index->lock);
	return match;
}
