/* BLAKE2b with 32 bytes (RFC 7693): nobody can make two contents with the same one. */
#ifndef DSH_HASH_H
#define DSH_HASH_H

#include <stddef.h>
#include <stdint.h>

enum { HASH_BYTES = 32 };

void hash_bytes(const void *bytes, size_t length, uint8_t hash[HASH_BYTES]);

#endif
