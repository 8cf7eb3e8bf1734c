/*
 * Contents that need not cross the network, since this node has them already. For what the kernel asks, the node
 * makes a guess: what it has read of that path before, maybe days ago, or its own file there. It sends the hash of
 * the guess with the request, and gets the content only if that is another one. So a guess may be old, damaged or
 * forged: that costs time, and commands see the same.
 */
#ifndef DSH_STORE_H
#define DSH_STORE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hash.h"
#include "map.h"
#include "path-table.h"
#include "wire.h"

struct store {
	/* This node's own files, and the directory for what it has read; or -1. */
	int root;
	int directory;
	/* How much may be written; and when cache-eviction.c makes room for more. */
	_Atomic int64_t room;
	_Atomic int64_t room_low;
	atomic_bool is_making_room;
	/* By nodeid. */
	struct map paths;
	/* By number: requests without an answer yet. */
	struct map pending;
	/* The content of the last answer that was completed. */
	void *given;
};

/* Call it before the view hides this node's own files. */
void store_open(struct store *store);
/* The request is passed on. Returns how many bytes go with it: those of the hash, or none. */
size_t store_guess(struct store *store, const struct fuse_in_header *head, uint8_t hash[HASH_BYTES]);
/* An answer has come, or MESSAGE_PREFETCHED. */
void store_learn(struct store *store, const struct fuse_out_header *answer, size_t length);
/*
 * MESSAGE_SAME has come: returns the same with the content, and its length, until the next call. NULL: this node
 * has not guessed.
 */
const void *store_complete(struct store *store, const void *head, size_t *length);
/* The whole content of a small file has come without a request. */
void store_keep(struct store *store, uint64_t nodeid, const void *content, size_t length);
/* Only its hash has come. Returns the content and its length, until the next call; or NULL. */
const void *store_find(struct store *store, uint64_t nodeid, const uint8_t hash[HASH_BYTES], size_t *length);

/* cache-eviction.c */
void store_open_room(struct store *store);
/* Whether so much may be written now. */
bool store_has_room(struct store *store, size_t length);

#endif
