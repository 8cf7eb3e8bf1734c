#include "inode-table.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "memory.h"

struct file *known_file(const struct known *known, uint64_t nodeid)
{
	return map_get(&known->files, nodeid);
}

/*
 * File systems reuse inode numbers, but not together with the time of birth. A directory that is
 * mounted in two places is two: the kernel wants one path for each.
 */
bool is_same_file(const struct statx *one, const struct statx *other)
{
	return one->stx_ino == other->stx_ino && one->stx_dev_major == other->stx_dev_major &&
	       one->stx_dev_minor == other->stx_dev_minor && one->stx_mnt_id == other->stx_mnt_id &&
	       ((one->stx_mode ^ other->stx_mode) & S_IFMT) == 0 &&
	       one->stx_btime.tv_sec == other->stx_btime.tv_sec &&
	       one->stx_btime.tv_nsec == other->stx_btime.tv_nsec;
}

struct file *known_identity(const struct known *known, const struct statx *status)
{
	struct file *file = map_get(&known->inodes, status->stx_ino);
	while (file != NULL && !is_same_file(&file->cached, status))
		file = file->same_inode;
	return file;
}

void known_identify(struct known *known, struct file *file, const struct statx *status)
{
	file->cached = *status;
	file->same_inode = map_get(&known->inodes, status->stx_ino);
	map_put(&known->inodes, status->stx_ino, file);
}

struct file *known_add(struct known *known, const struct statx *status)
{
	struct file *file = allocate(1, sizeof *file);
	known->last_nodeid += 1;
	*file = (struct file){
		.nodeid = known->last_nodeid,
		.descriptor = -1,
		.writer = -1,
		.watch = -1,
		/* Nobody has read a file in it. */
		.prefetched = UINT_MAX,
	};
	map_put(&known->files, file->nodeid, file);
	known_identify(known, file, status);
	return file;
}

void known_drop_identity(struct known *known, struct file *file)
{
	struct file *first = map_get(&known->inodes, file->cached.stx_ino);
	if (first == file) {
		map_put(&known->inodes, file->cached.stx_ino, file->same_inode);
	} else {
		while (first != NULL && first->same_inode != file)
			first = first->same_inode;
		if (first != NULL)
			first->same_inode = file->same_inode;
	}
	file->same_inode = NULL;
}

static void free_file(struct known *known, struct file *file)
{
	known_drop_identity(known, file);
	while (file->names != NULL)
		known_unname(known, file->names);
	while (file->children != NULL)
		known_unname(known, file->children);
	if (file->watch >= 0 && map_get(&known->watches, (uint64_t)file->watch) == file) {
		map_put(&known->watches, (uint64_t)file->watch, NULL);
		inotify_rm_watch(known->notices, file->watch);
	}
	move_to_list(file, NULL);
	known_close(known, &file->descriptor);
	known_close(known, &file->writer);
	snapshot_free(&file->listing);
	map_put(&known->files, file->nodeid, NULL);
	free(file);
}

void known_forget(struct known *known, struct file *file, uint64_t nlookup)
{
	file->nlookup -= nlookup < file->nlookup ? nlookup : file->nlookup;
	if (file->nlookup == 0)
		free_file(known, file);
}

void known_keep(struct known *known, int *field, int descriptor)
{
	*field = descriptor;
	known->descriptor_count += 1;
}

int known_close(struct known *known, int *field)
{
	int descriptor = *field;
	if (descriptor < 0)
		return 0;
	*field = -1;
	known->descriptor_count -= 1;
	return close(descriptor);
}

void move_to_list(struct file *file, struct file_list *list)
{
	struct file_list *old = file->list;
	if (old != NULL) {
		*(file->less_recent == NULL ? &old->least_recent : &file->less_recent->more_recent) =
			file->more_recent;
		*(file->more_recent == NULL ? &old->most_recent : &file->more_recent->less_recent) =
			file->less_recent;
		old->count -= 1;
	}
	file->list = list;
	if (list == NULL)
		return;
	file->less_recent = list->most_recent;
	file->more_recent = NULL;
	*(list->most_recent == NULL ? &list->least_recent : &list->most_recent->more_recent) = file;
	list->most_recent = file;
	list->count += 1;
}

static uint64_t hash_of(const struct file *directory, const char *name)
{
	/* Mixed first, or similar names in neighbouring directories would collide. */
	uint64_t hash = directory->nodeid * UINT64_C(0x9e3779b97f4a7c15);
	for (; *name != '\0'; name += 1)
		hash = (hash ^ (uint8_t)*name) * UINT64_C(0x100000001b3);
	return hash ^ hash >> 32;
}

struct entry *known_entry(const struct known *known, const struct file *directory, const char *name)
{
	struct entry *entry = map_get(&known->entries, hash_of(directory, name));
	while (entry != NULL && (entry->directory != directory || strcmp(entry->name, name) != 0))
		entry = entry->next_of_hash;
	return entry;
}

void known_name(struct known *known, struct file *directory, const char *name, struct file *file)
{
	struct entry *entry = known_entry(known, directory, name);
	if (entry != NULL && entry->file == file)
		return;
	if (entry != NULL)
		known_unname(known, entry);
	size_t length = strlen(name) + 1;
	uint64_t hash = hash_of(directory, name);
	entry = allocate(1, sizeof *entry + length);
	memcpy(entry->name, name, length);
	entry->directory = directory;
	entry->file = file;
	entry->next_of_hash = map_get(&known->entries, hash);
	map_put(&known->entries, hash, entry);
	known->entry_count += 1;
	entry->next = directory->children;
	entry->place = &directory->children;
	if (entry->next != NULL)
		entry->next->place = &entry->next;
	directory->children = entry;
	if (file == NULL)
		return;
	entry->next_of_file = file->names;
	entry->place_of_file = &file->names;
	if (entry->next_of_file != NULL)
		entry->next_of_file->place_of_file = &entry->next_of_file;
	file->names = entry;
}

void known_unname(struct known *known, struct entry *entry)
{
	uint64_t hash = hash_of(entry->directory, entry->name);
	struct entry *before = map_get(&known->entries, hash);
	if (before == entry) {
		map_put(&known->entries, hash, entry->next_of_hash);
	} else {
		while (before->next_of_hash != entry)
			before = before->next_of_hash;
		before->next_of_hash = entry->next_of_hash;
	}
	*entry->place = entry->next;
	if (entry->next != NULL)
		entry->next->place = entry->place;
	if (entry->file != NULL)
		*entry->place_of_file = entry->next_of_file;
	if (entry->next_of_file != NULL)
		entry->next_of_file->place_of_file = entry->place_of_file;
	known->entry_count -= 1;
	free(entry);
}
