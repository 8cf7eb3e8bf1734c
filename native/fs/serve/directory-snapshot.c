#include "directory-snapshot.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "memory.h"

/* Cookies are spread below this, because readdir(3) in 32-bit programs rejects larger offsets. */
static const uint64_t cookie_range = UINT64_C(1) << 30;

const char *snapshot_name(const struct snapshot *snapshot, const struct snapshot_entry *entry)
{
	return (const char *)buffer_front(&snapshot->names) + entry->name;
}

void snapshot_add(struct snapshot *snapshot, const struct dirent *found)
{
	/* Twice as much room at 0, 1, 3, 7... */
	if ((snapshot->count & (snapshot->count + 1)) == 0)
		snapshot->entries =
			reallocate(snapshot->entries, 2 * snapshot->count + 2, sizeof *snapshot->entries);
	snapshot->entries[snapshot->count++] = (struct snapshot_entry){
		.inode = found->d_ino,
		.type = found->d_type,
		.name = (uint32_t)buffer_length(&snapshot->names),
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
		/* A name that is replaced while the directory is read can appear twice. */
		found->cookie = 0;
	}
	free(index);
}

/*
 * Spreads new names over the gap between their neighbours, so that the node lists them in the local order. If the gap
 * is too small, they go to the end.
 */
static void assign_cookies(struct snapshot *fresh, const struct snapshot *old)
{
	struct snapshot_entry *entries = fresh->entries;
	uint64_t last = old->count == 0 ? 0 : old->entries[old->count - 1].cookie;
	uint64_t overflow = last > cookie_range ? last : cookie_range;
	uint64_t low = 0;
	for (size_t i = 0; i < fresh->count;) {
		size_t end = i;
		while (end < fresh->count && entries[end].cookie == 0)
			end += 1;
		size_t next = snapshot_seek(old, low);
		bool is_bounded = next < old->count && old->entries[next].cookie < cookie_range;
		uint64_t high = is_bounded ? old->entries[next].cookie : cookie_range;
		uint64_t step = high > low ? (high - low) / (end - i + 1) : 0;
		for (; i < end; i += 1) {
			low += step;
			entries[i].cookie = step > 0 ? low : ++overflow;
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
