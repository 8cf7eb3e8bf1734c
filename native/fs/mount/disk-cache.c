#include "disk-cache.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "memory.h"
#include "private-directory.h"

enum {
	NAME_BYTES = 33,
	/* Before the guess, there is room for the head of the answer. */
	HEAD_BYTES_MAX = 64,
	/* How exactly the time of the last use is known. */
	USE_SECONDS = 3600,
};

/* A request that waits for its answer. */
struct pending {
	struct fuse_in_header head;
	/* Size 0: the whole of a small file. */
	struct fuse_read_in range;
	uint8_t *guess;
	size_t guess_length;
	char path[];
};

void store_open(struct store *store)
{
	struct own_directory own;
	store->root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
	/* The node works without a cache if its disk is full, or if another user has taken that name. */
	store->directory = open_own_directory(&own, OWN_PERSISTENT, "files", OWN_CREATE);
	store_open_room(store);
}

static const char *name_of(const char *path, char name[NAME_BYTES])
{
	uint8_t hash[HASH_BYTES];
	hash_bytes(path, strlen(path), hash);
	for (size_t i = 0; i < NAME_BYTES / 2; i += 1)
		snprintf(name + 2 * i, 3, "%02x", hash[i]);
	return name;
}

/*
 * On the file system of the root, which no server has: one that hangs would stop all files. Links must not lead
 * into the view, whose files only this process can give.
 */
static int open_own_file(const struct store *store, const char *path)
{
	const struct {
		uint64_t flags, mode, resolve;
	} how = {O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0, 0x01 /* NO_XDEV */ | 0x10 /* IN_ROOT */};
	/* Of Linux 5.6; headers may be older. */
	const long openat2 = 437;
	return (int)syscall(openat2, store->root, path, &how, sizeof how);
}

static int open_guess(const struct store *store, const char *path)
{
	char name[NAME_BYTES];
	struct stat status;
	int file = openat(store->directory, name_of(path, name), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	if (file < 0)
		return open_own_file(store, path);
	/* What was not used for the longest time is removed first. */
	if (fstat(file, &status) == 0 && status.st_mtime + USE_SECONDS < time(NULL))
		futimens(file, NULL);
	return file;
}

/* Behind room for a head. Returns NULL if there is none. */
static uint8_t *read_guess(const struct store *store, const char *path, const struct fuse_read_in *range,
                           size_t *length)
{
	struct stat status;
	uint8_t *guess = NULL;
	off_t offset = (off_t)range->offset;
	int file = open_guess(store, path);
	/* Only parts of a file may have been read. */
	if (file >= 0 && fstat(file, &status) == 0 && S_ISREG(status.st_mode) &&
	    (range->size > 0 || status.st_size <= SMALL_BYTES_MAX) &&
	    lseek(file, offset, SEEK_DATA) == offset) {
		size_t size = range->size > 0 ? range->size : (size_t)status.st_size;
		guess = reallocate(NULL, HEAD_BYTES_MAX + size, 1);
		ssize_t done = pread(file, guess + HEAD_BYTES_MAX, size, offset);
		*length = done > 0 ? (size_t)done : 0;
	}
	if (file >= 0)
		close(file);
	return guess;
}

/* Until a file of a directory is read, contents do not come with the names of others either. */
static bool is_guessed(const struct store *store, const struct fuse_in_header *head)
{
	const struct named *file = map_get(&store->paths, head->nodeid);
	struct named *directory = file == NULL ? NULL : map_get(&store->paths, file->directory);
	if (head->opcode == FUSE_READ && directory != NULL)
		directory->is_read = true;
	return head->opcode == FUSE_READ || (head->opcode == FUSE_LOOKUP && file != NULL && file->is_read);
}

size_t store_guess(struct store *store, const struct fuse_in_header *head, uint8_t hash[HASH_BYTES])
{
	char path[PATH_MAX];
	const char *name = head->opcode == FUSE_LOOKUP ? (const char *)(head + 1) : NULL;
	if ((name == NULL && head->opcode != FUSE_READ && head->opcode != FUSE_READDIRPLUS) ||
	    !paths_find(&store->paths, head->nodeid, name, path))
		return 0;
	struct pending *pending = allocate(1, sizeof *pending + strlen(path) + 1);
	pending->head = *head;
	strcpy(pending->path, path);
	if (head->opcode == FUSE_READ)
		pending->range = *(const struct fuse_read_in *)(head + 1);
	map_put(&store->pending, head->unique, pending);
	if (is_guessed(store, head))
		pending->guess = read_guess(store, path, &pending->range, &pending->guess_length);
	if (pending->guess_length == 0)
		return 0;
	hash_bytes(pending->guess + HEAD_BYTES_MAX, pending->guess_length, hash);
	return HASH_BYTES;
}

static void drop(struct store *store, struct pending *pending)
{
	map_put(&store->pending, pending->head.unique, NULL);
	free(pending->guess);
	free(pending);
}

/* What the disk does not take is missing from the next guess. So this need not be reported, nor be in order. */
static void keep(struct store *store, const char *path, const struct fuse_read_in *range, const void *bytes,
                 size_t length)
{
	char name[NAME_BYTES];
	if (length == 0 || !store_has_room(store, length))
		return;
	int flags = O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC;
	int file = openat(store->directory, name_of(path, name), flags, 0600);
	if (file < 0)
		return;
	bool is_end = range->size == 0 || length < range->size;
	if (pwrite(file, bytes, length, (off_t)range->offset) < 0 ||
	    (is_end && ftruncate(file, (off_t)(range->offset + length)) < 0))
		unlinkat(store->directory, name, 0);
	close(file);
}

void store_learn(struct store *store, const struct fuse_out_header *answer, size_t length)
{
	struct pending *pending = length < sizeof *answer ? NULL : map_get(&store->pending, answer->unique);
	if (pending == NULL)
		return;
	const uint8_t *body = (const uint8_t *)(answer + 1);
	length -= sizeof *answer;
	if (answer->error == FUSE_NOTIFY_STORE) {
		size_t head = sizeof(struct fuse_notify_store_out);
		keep(store, pending->path, &pending->range, body + head, length > head ? length - head : 0);
		/* The answer comes next. */
		return;
	}
	uint64_t nodeid = pending->head.nodeid;
	if (answer->error == 0 && pending->head.opcode == FUSE_READ) {
		keep(store, pending->path, &pending->range, body, length);
	} else if (answer->error == 0 && pending->head.opcode == FUSE_READDIRPLUS) {
		paths_add_list(&store->paths, nodeid, body, length);
	} else if (answer->error == 0 && length >= sizeof(struct fuse_entry_out)) {
		const struct fuse_entry_out *found = (const void *)body;
		const char *name = strrchr(pending->path, '/') + 1;
		paths_add(&store->paths, found->nodeid, nodeid, name, strlen(name));
	}
	drop(store, pending);
}

const void *store_complete(struct store *store, const void *head, size_t *length)
{
	const struct fuse_out_header *answer = head;
	struct pending *pending = *length < sizeof *answer ? NULL : map_get(&store->pending, answer->unique);
	if (pending == NULL || pending->guess_length == 0 || *length > HEAD_BYTES_MAX)
		return NULL;
	uint8_t *whole = pending->guess + HEAD_BYTES_MAX - *length;
	memcpy(whole, head, *length);
	*length += pending->guess_length;
	if (pending->head.opcode == FUSE_READ) {
		free(store->given);
		store->given = pending->guess;
		pending->guess = NULL;
		drop(store, pending);
	}
	return whole;
}

void store_keep(struct store *store, uint64_t nodeid, const void *content, size_t length)
{
	char path[PATH_MAX];
	if (paths_find(&store->paths, nodeid, NULL, path))
		keep(store, path, &(struct fuse_read_in){0}, content, length);
}

const void *store_find(struct store *store, uint64_t nodeid, const uint8_t hash[HASH_BYTES], size_t *length)
{
	char path[PATH_MAX];
	uint8_t own[HASH_BYTES];
	free(store->given);
	store->given = NULL;
	if (!paths_find(&store->paths, nodeid, NULL, path))
		return NULL;
	uint8_t *guess = read_guess(store, path, &(struct fuse_read_in){0}, length);
	store->given = guess;
	if (guess == NULL)
		return NULL;
	hash_bytes(guess + HEAD_BYTES_MAX, *length, own);
	return memcmp(own, hash, sizeof own) == 0 ? guess + HEAD_BYTES_MAX : NULL;
}
