/*
 * Translates the "named entries" of ACLs: those for a particular user or group.
 *
 * If the remote user namespace has a single UID and GID, all named entries must show these. So that programs
 * can still copy such an ACL, "marker" entries, which give the local user's group no permissions, are appended
 * until the named entries differ from those of every other ACL shown so far. They then serve as an "alias" of
 * the real ones. The markers are duplicates, so setfacl(1) refuses to edit the ACL.
 */
#include "acl.h"

#include <errno.h>
#include <linux/posix_acl.h>
#include <stdlib.h>
#include <string.h>

#include "memory.h"

enum {
	/* The most entries in an ACL, because the remote kernel reads it into one page. */
	ENTRIES_MAX = 511,
	MARKERS_MIN = 2,
};

struct acl_entry {
	uint16_t tag;
	uint16_t permissions;
	uint32_t id;
};

/* An ACL's extended attribute. */
struct acl {
	uint32_t version;
	struct acl_entry entries[];
};

/* Entries in the order of compare_entries. */
struct entry_list {
	size_t count;
	struct acl_entry *entries;
};

/* The named entries of an ACL, as they are on each node. */
struct acl_alias {
	struct acl_alias *next;
	struct entry_list local;
	struct entry_list remote;
};

static bool is_named(const struct acl_entry *entry)
{
	return entry->tag == ACL_USER || entry->tag == ACL_GROUP;
}

static enum id_kind kind_of(const struct acl_entry *entry)
{
	return entry->tag == ACL_USER ? USER_ID : GROUP_ID;
}

static struct acl_entry make_marker(const struct id_map *ids)
{
	return (struct acl_entry){.tag = ACL_GROUP, .id = ids->own_ids[GROUP_ID]};
}

/*
 * Orders entries as the kernel requires. Markers come last among their duplicates, so that one survives if a
 * program merges those.
 */
static int compare_entries(const void *one, const void *other)
{
	const struct acl_entry *a = one, *b = other;
	if (a->tag != b->tag)
		return a->tag - b->tag;
	return a->id != b->id ? (a->id < b->id ? -1 : 1) : b->permissions - a->permissions;
}

/* Moves the named entries of an ACL to `named`, which has room for ENTRIES_MAX. Returns 0 or an errno value. */
static int extract_named_entries(struct acl *acl, size_t *length, struct entry_list *named)
{
	size_t count = *length / sizeof *acl->entries, retained = 0;
	if (*length % sizeof *acl->entries != sizeof *acl)
		return EINVAL;
	if (count > ENTRIES_MAX)
		return E2BIG;
	for (size_t i = 0; i < count; i += 1)
		if (is_named(&acl->entries[i]))
			named->entries[named->count++] = acl->entries[i];
		else
			acl->entries[retained++] = acl->entries[i];
	*length = sizeof *acl + retained * sizeof *acl->entries;
	qsort(named->entries, named->count, sizeof *named->entries, compare_entries);
	return 0;
}

static void insert_named_entries(struct acl *acl, size_t *length, struct entry_list named)
{
	size_t count = *length / sizeof *acl->entries;
	memcpy(acl->entries + count, named.entries, named.count * sizeof *acl->entries);
	*length += named.count * sizeof *acl->entries;
	qsort(acl->entries, count + named.count, sizeof *acl->entries, compare_entries);
}

/* Returns true if there is a single ID, and an entry has another one or looks like a marker. */
static bool needs_alias(const struct id_map *ids, struct entry_list named)
{
	struct acl_entry marker = make_marker(ids);
	for (size_t i = 0; i < named.count && is_single_id(ids); i += 1) {
		const struct acl_entry *entry = &named.entries[i];
		if (entry->id != ids->own_ids[kind_of(entry)] || compare_entries(entry, &marker) == 0)
			return true;
	}
	return false;
}

/* Returns the alias whose local or remote entries equal `named`, or NULL. Hold the lock. */
static const struct acl_alias *find_alias(const struct id_map *ids, struct entry_list named, bool is_local)
{
	for (const struct acl_alias *alias = ids->acl_aliases; alias != NULL; alias = alias->next) {
		struct entry_list list = is_local ? alias->local : alias->remote;
		if (list.count == named.count &&
		    memcmp(list.entries, named.entries, list.count * sizeof *list.entries) == 0)
			return alias;
	}
	return NULL;
}

static struct entry_list copy_list(struct entry_list list)
{
	list.entries = copy_bytes(list.entries, list.count * sizeof *list.entries);
	return list;
}

/* Creates an alias for the local entries. Hold the lock. */
static const struct acl_alias *add_alias(struct id_map *ids, struct entry_list named)
{
	struct acl_alias *alias = allocate(1, sizeof *alias);
	struct entry_list remote = copy_list(named);
	for (size_t i = 0; i < remote.count; i += 1)
		remote.entries[i].id = ids->own_ids[kind_of(&remote.entries[i])];
	qsort(remote.entries, remote.count, sizeof *remote.entries, compare_entries);
	while (remote.count < named.count + MARKERS_MIN || find_alias(ids, remote, false) != NULL) {
		remote.entries = reallocate(remote.entries, remote.count + 1, sizeof *remote.entries);
		remote.entries[remote.count++] = make_marker(ids);
	}
	*alias = (struct acl_alias){ids->acl_aliases, copy_list(named), remote};
	return ids->acl_aliases = alias;
}

int to_remote_acl(struct id_map *ids, void *value, size_t *length)
{
	struct acl_entry entries[ENTRIES_MAX];
	struct entry_list named = {.entries = entries};
	int error = extract_named_entries(value, length, &named);
	if (error != 0)
		return error;
	for (size_t i = 0; i < named.count; i += 1)
		entries[i].id = to_remote_id(ids, kind_of(&entries[i]), entries[i].id);
	if (needs_alias(ids, named)) {
		pthread_mutex_lock(&ids->lock);
		const struct acl_alias *alias = find_alias(ids, named, true);
		named = (alias != NULL ? alias : add_alias(ids, named))->remote;
		pthread_mutex_unlock(&ids->lock);
	}
	if (named.count > ENTRIES_MAX)
		return E2BIG;
	insert_named_entries(value, length, named);
	return 0;
}

int to_local_acl(struct id_map *ids, void *value, size_t *length)
{
	struct acl_entry entries[ENTRIES_MAX];
	struct entry_list named = {.entries = entries};
	int error = extract_named_entries(value, length, &named);
	if (error != 0)
		return error;
	for (size_t i = 0; i < named.count; i += 1)
		if (!to_local_id(ids, kind_of(&entries[i]), &entries[i].id))
			return EINVAL;
	if (needs_alias(ids, named)) {
		pthread_mutex_lock(&ids->lock);
		const struct acl_alias *alias = find_alias(ids, named, false);
		pthread_mutex_unlock(&ids->lock);
		if (alias == NULL)
			return EINVAL;
		named = alias->local;
	}
	insert_named_entries(value, length, named);
	return 0;
}
