/* Implements the inode table, its dentry hash table and its LRU lists. */
#include "inode-table.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "file-status.h"
#include "memory.h"

struct inode *inode_find(const struct inode_table *table, uint64_t nodeid)
{
	return map_get(&table->by_nodeid, nodeid);
}

struct inode *inode_find_by_status(const struct inode_table *table, const struct statx *status)
{
	struct inode *inode = map_get(&table->by_ino, status->stx_ino);
	while (inode != NULL && !is_same_file(&inode->status, status))
		inode = inode->next_same_ino;
	return inode;
}

void inode_rehash(struct inode_table *table, struct inode *inode, const struct statx *status)
{
	inode->status = *status;
	inode->hashed_ino = status->stx_ino;
	inode->next_same_ino = map_get(&table->by_ino, status->stx_ino);
	map_put(&table->by_ino, status->stx_ino, inode);
}

struct inode *inode_add(struct inode_table *table, uint64_t nodeid, const struct statx *status)
{
	struct inode *inode = allocate(1, sizeof *inode);
	*inode = (struct inode){
		.nodeid = nodeid != 0 ? nodeid : ++table->last_nodeid,
		.descriptor = -1,
		.watch.id = -1,
	};
	map_put(&table->by_nodeid, inode->nodeid, inode);
	inode_rehash(table, inode, status);
	return inode;
}

void inode_unhash(struct inode_table *table, struct inode *inode)
{
	struct inode *first = map_get(&table->by_ino, inode->hashed_ino), **link = &first;
	while (*link != NULL && *link != inode)
		link = &(*link)->next_same_ino;
	if (*link != NULL)
		*link = inode->next_same_ino;
	map_put(&table->by_ino, inode->hashed_ino, first);
	inode->next_same_ino = NULL;
}

void inode_free(struct inode_table *table, struct inode *inode)
{
	inode_unhash(table, inode);
	while (inode->dentries.first != NULL)
		dentry_remove(table, inode->dentries.first);
	while (inode->children.first != NULL)
		dentry_remove(table, inode->children.first);
	lru_move(inode, NULL);
	inode_close_descriptor(table, &inode->descriptor);
	table->listed_name_count -= inode->listing.count;
	snapshot_free(&inode->listing);
	map_remove(&table->by_nodeid, inode->nodeid);
	map_clear(&inode->watch.watchers);
	map_clear(&inode->program.block_hashes);
	free(inode);
}

void inode_set_descriptor(struct inode_table *table, int *field, int descriptor)
{
	*field = descriptor;
	table->descriptor_count += 1;
}

int inode_close_descriptor(struct inode_table *table, int *field)
{
	int descriptor = *field;
	if (descriptor < 0)
		return 0;
	*field = -1;
	table->descriptor_count -= 1;
	return close(descriptor);
}

void lru_move(struct inode *inode, struct lru_list *list)
{
	struct lru_list *old = inode->lru.list;
	if (old != NULL) {
		LIST_UNLINK(old, inode, lru.link);
		old->count -= 1;
	}
	inode->lru.list = list;
	if (list == NULL)
		return;
	LIST_APPEND(list, inode, lru.link);
	list->count += 1;
}

static uint64_t hash_dentry(const struct inode *directory, const char *name)
{
	/* Mix the nodeid first, or similar names in neighboring directories would collide. */
	uint64_t hash = directory->nodeid * UINT64_C(0x9e3779b97f4a7c15);
	for (; *name != '\0'; name += 1)
		hash = (hash ^ (uint8_t)*name) * UINT64_C(0x100000001b3);
	return hash ^ hash >> 32;
}

struct dentry *dentry_find(const struct inode_table *table, const struct inode *directory, const char *name)
{
	struct dentry *entry = map_get(&table->dentries, hash_dentry(directory, name));
	while (entry != NULL && (entry->directory != directory || strcmp(entry->name, name) != 0))
		entry = entry->hash_next;
	return entry;
}

void dentry_set(struct inode_table *table, struct inode *directory, const char *name, struct inode *inode)
{
	struct dentry *entry = dentry_find(table, directory, name);
	if (entry != NULL && entry->inode == inode && entry->mount == NULL)
		return;
	if (entry != NULL)
		dentry_remove(table, entry);
	size_t length = strlen(name) + 1;
	uint64_t hash = hash_dentry(directory, name);
	entry = allocate(1, sizeof *entry + length);
	memcpy(entry->name, name, length);
	entry->directory = directory;
	entry->inode = inode;
	entry->hash_next = map_get(&table->dentries, hash);
	map_put(&table->dentries, hash, entry);
	table->dentry_count += 1;
	LIST_PREPEND(&directory->children, entry, siblings);
	if (inode != NULL)
		LIST_PREPEND(&inode->dentries, entry, aliases);
}

void dentry_remove(struct inode_table *table, struct dentry *entry)
{
	uint64_t hash = hash_dentry(entry->directory, entry->name);
	struct dentry *first = map_get(&table->dentries, hash), **link = &first;
	while (*link != entry)
		link = &(*link)->hash_next;
	*link = entry->hash_next;
	map_put(&table->dentries, hash, first);
	LIST_UNLINK(&entry->directory->children, entry, siblings);
	if (entry->inode != NULL)
		LIST_UNLINK(&entry->inode->dentries, entry, aliases);
	table->dentry_count -= 1;
	free(entry);
}

bool is_still_linked(const struct inode *inode)
{
	struct statx current;
	return inode->dentries.first != NULL ||
	       (inode->descriptor >= 0 && stat_file(inode->descriptor, "", &current) == 0 &&
	        current.stx_nlink > 0);
}

bool may_be_program(const struct inode *inode)
{
	return S_ISREG(inode->status.stx_mode) &&
	       (inode->program.was_program || inode->status.stx_mode & 0111 ||
	        (inode->dentries.first != NULL && strstr(inode->dentries.first->name, ".so") != NULL));
}
