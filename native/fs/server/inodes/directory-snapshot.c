/*
 * Builds directory snapshots, and gives each entry a cookie (a readdir offset) that stays stable when the
 * directory is read again.
 */
#include "directory-snapshot.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "memory.h"

/* The value below which cookies normally stay, because readdir(3) in 32-bit programs rejects large offsets. */
static const uint64_t cookie_limit = UINT64_C(1) << 30;

const char *snapshot_name(const struct snapshot *snapshot, const struct snapshot_entry *entry)
{
	return (const char *)buffer_front(&snapshot->names) + entry->name_offset;
}

bool snapshot_contains(const struct snapshot *snapshot, const char *name)
{
	for (size_t i = 0; i < snapshot->count; i += 1)
		if (strcmp(snapshot_name(snapshot, &snapshot->entries[i]), name) == 0)
			return true;
	return false;
}

void snapshot_add(struct snapshot *snapshot, const struct dirent *found)
{
	/* Double the capacity when the count is 0, 1, 3, 7 and so on. */
	if ((snapshot->count & (snapshot->count + 1)) == 0)
		snapshot->entries =
			reallocate(snapshot->entries, 2 * snapshot->count + 2, sizeof *snapshot->entries);
	snapshot->entries[snapshot->count++] = (struct snapshot_entry){
		.inode_number = found->d_ino,
		.type = found->d_type,
		.name_offset = (uint32_t)buffer_length(&snapshot->names),
	};
	buffer_append(&snapshot->names, found->d_name, strlen(found->d_name) + 1);
}

struct named_cookie {
	const char *name;
	uint64_t cookie;
};

static int compare_names(const void *left, const void *right)
{
	return strcmp(((const struct named_cookie *)left)->name, ((const struct named_cookie *)right)->name);
}

static void inherit_cookies(struct snapshot *fresh, const struct snapshot *old)
{
	struct named_cookie *index = allocate(old->count, sizeof *index);
	for (size_t i = 0; i < old->count; i += 1)
		index[i] =
			(struct named_cookie){snapshot_name(old, &old->entries[i]), old->entries[i].cookie};
	qsort(index, old->count, sizeof *index, compare_names);
	for (size_t i = 0; i < fresh->count; i += 1) {
		struct named_cookie key = {.name = snapshot_name(fresh, &fresh->entries[i])};
		struct named_cookie *found = bsearch(&key, index, old->count, sizeof *index, compare_names);
		if (found == NULL)
			continue;
		fresh->entries[i].cookie = found->cookie;
		/*
		 * Use each cookie only once, because readdir(3) can return a name twice if its file is replaced
		 * while the directory is being read.
		 */
		found->cookie = 0;
	}
	free(index);
}

/*
 * Assigns cookies to new names. The cookies are spread over the gap between those of the neighboring names, so
 * that the remote node lists the names in the same order as the local node. If the gap is too small, the new
 * names go to the end of the listing.
 */
static void assign_cookies(struct snapshot *fresh, const struct snapshot *old)
{
	struct snapshot_entry *entries = fresh->entries;
	uint64_t last = old->count == 0 ? 0 : old->entries[old->count - 1].cookie;
	uint64_t last_overflow_cookie = last > cookie_limit ? last : cookie_limit;
	uint64_t low = 0;
	for (size_t i = 0; i < fresh->count;) {
		size_t end = i;
		while (end < fresh->count && entries[end].cookie == 0)
			end += 1;
		size_t next = snapshot_seek(old, low);
		bool is_bounded = next < old->count && old->entries[next].cookie < cookie_limit;
		uint64_t high = is_bounded ? old->entries[next].cookie : cookie_limit;
		uint64_t step = high > low ? (high - low) / (end - i + 1) : 0;
		for (; i < end; i += 1) {
			low += step;
			entries[i].cookie = step > 0 ? low : ++last_overflow_cookie;
		}
		if (i < fresh->count)
			low = entries[i++].cookie;
	}
}

static int compare_cookies(const void *left, const void *right)
{
	const struct snapshot_entry *one = left, *other = right;
	return (one->cookie > other->cookie) - (one->cookie < other->cookie);
}

void snapshot_replace(struct snapshot *current, struct snapshot *fresh)
{
	inherit_cookies(fresh, current);
	assign_cookies(fresh, current);
	if (fresh->count > 0)
		qsort(fresh->entries, fresh->count, sizeof *fresh->entries, compare_cookies);
	snapshot_free(current);
	*current = *fresh;
}

size_t snapshot_seek(const struct snapshot *snapshot, uint64_t cookie)
{
	size_t low = 0, high = snapshot->count;
	while (low < high) {
		size_t middle = low + (high - low) / 2;
		if (snapshot->entries[middle].cookie <= cookie)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

void snapshot_free(struct snapshot *snapshot)
{
	free(snapshot->entries);
	buffer_free(&snapshot->names);
	*snapshot = (struct snapshot){0};
}
