/* A collision-resistant content hash, which identifies the blocks in a remote node's disk cache. */
#ifndef DSH_HASH_H
#define DSH_HASH_H

#include <stddef.h>
#include <stdint.h>

/* The length of a digest. */
enum { HASH_BYTES = 32 };

/* Computes the 32-byte BLAKE2b digest of `bytes` (RFC 7693). */
void hash_bytes(const void *bytes, size_t length, uint8_t hash[HASH_BYTES]);
/* Does what hash_bytes does for each piece of `length` bytes, of which the last may be shorter, but faster. */
void hash_each(const void *bytes, size_t total_length, size_t length, uint8_t *hashes);
/* Writes bytes as a string of hexadecimal digits to `hex`, and returns it. */
const char *encode_hex(const void *bytes, size_t length, char *hex);

#endif
