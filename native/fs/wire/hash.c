/* Implements unkeyed BLAKE2b-256 (RFC 7693) for little-endian CPUs. */
#include "hash.h"

#include <stdbool.h>
#include <string.h>
#include <sys/param.h>

enum { BLOCK_BYTES = 128, ROUNDS = 12 };

static const uint64_t iv[8] = {
	0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b, 0xa54ff53a5f1d36f1,
	0x510e527fade682d1, 0x9b05688c2b3e6c1f, 0x1f83d9abfb41bd6b, 0x5be0cd19137e2179,
};

/* The order in which each round reads the words of a block. Rounds 10 and 11 reuse rows 0 and 1. */
static const uint8_t sigma[10][16] = {
	{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15},
	{14, 10, 4, 8, 9, 15, 13, 6, 1, 12, 0, 2, 11, 7, 5, 3},
	{11, 8, 12, 0, 5, 2, 15, 13, 10, 14, 3, 6, 7, 1, 9, 4},
	{7, 9, 3, 1, 13, 12, 11, 14, 2, 6, 5, 10, 4, 0, 15, 8},
	{9, 0, 5, 7, 2, 4, 10, 15, 14, 1, 11, 12, 6, 8, 3, 13},
	{2, 12, 6, 10, 0, 11, 8, 3, 4, 13, 7, 5, 15, 14, 1, 9},
	{12, 5, 1, 15, 14, 13, 4, 10, 0, 7, 6, 3, 9, 2, 8, 11},
	{13, 11, 7, 14, 12, 1, 3, 9, 5, 0, 15, 4, 8, 6, 2, 10},
	{6, 15, 14, 9, 11, 3, 0, 8, 12, 2, 13, 7, 1, 4, 10, 5},
	{10, 2, 8, 4, 7, 6, 1, 5, 15, 11, 9, 14, 3, 12, 13, 0},
};

/* The macros work on words, and on vectors of them. */
#define ROTATE_RIGHT(word, bits) ((word) >> (bits) | (word) << (64 - (bits)))

/* The mixing function G: mixes two words of the block into four words of the state. */
#define MIX(a, b, c, d, at) \
	a += b + words[order[at]]; \
	d = ROTATE_RIGHT(d ^ a, 32); \
	c += d; \
	b = ROTATE_RIGHT(b ^ c, 24); \
	a += b + words[order[at + 1]]; \
	d = ROTATE_RIGHT(d ^ a, 16); \
	c += d; \
	b = ROTATE_RIGHT(b ^ c, 63)

/* Mixes `words` into a state, through the work vector `v`. Unrolling almost doubles the throughput. */
#define MIX_BLOCK(state, v) \
	_Pragma("GCC unroll 12") for (int round = 0; round < ROUNDS; round += 1) \
	{ \
		const uint8_t *order = sigma[round % 10]; \
		MIX(v[0], v[4], v[8], v[12], 0); \
		MIX(v[1], v[5], v[9], v[13], 2); \
		MIX(v[2], v[6], v[10], v[14], 4); \
		MIX(v[3], v[7], v[11], v[15], 6); \
		MIX(v[0], v[5], v[10], v[15], 8); \
		MIX(v[1], v[6], v[11], v[12], 10); \
		MIX(v[2], v[7], v[8], v[13], 12); \
		MIX(v[3], v[4], v[9], v[14], 14); \
	} \
	for (int i = 0; i < 8; i += 1) \
	state[i] ^= v[i] ^ v[i + 8]

static void compress(uint64_t state[8], const uint8_t *block, uint64_t total_length, bool is_last)
{
	uint64_t v[16], words[16];
	memcpy(words, block, sizeof words);
	memcpy(v, state, sizeof iv);
	memcpy(v + 8, iv, sizeof iv);
	v[12] ^= total_length;
	v[14] ^= is_last ? UINT64_MAX : 0;
	MIX_BLOCK(state, v);
}

void hash_bytes(const void *bytes, size_t length, uint8_t hash[HASH_BYTES])
{
	uint64_t state[8];
	uint8_t last[BLOCK_BYTES] = {0};
	size_t at = 0;
	memcpy(state, iv, sizeof state);
	state[0] ^= 0x01010000 ^ HASH_BYTES;
	for (; length - at > BLOCK_BYTES; at += BLOCK_BYTES)
		compress(state, (const uint8_t *)bytes + at, at + BLOCK_BYTES, false);
	memcpy(last, (const uint8_t *)bytes + at, length - at);
	compress(state, last, length, true);
	memcpy(hash, state, HASH_BYTES);
}

#ifdef __x86_64__
#include <immintrin.h>

enum { LANES = 4 };
typedef uint64_t lanes __attribute__((vector_size(8 * LANES)));

#define INLINE_AVX2 __attribute__((always_inline, target("avx2"))) static inline

/* Loads four words of each of four inputs, which are `stride` bytes apart, so that each input gets one lane. */
INLINE_AVX2 void load_columns(const uint8_t *bytes, size_t stride, lanes columns[LANES])
{
	__m256i rows[LANES];
#pragma GCC unroll 4
	for (size_t lane = 0; lane < LANES; lane += 1)
		rows[lane] = _mm256_loadu_si256((const void *)(bytes + lane * stride));
	__m256i even[] = {_mm256_unpacklo_epi64(rows[0], rows[1]), _mm256_unpacklo_epi64(rows[2], rows[3])};
	__m256i odd[] = {_mm256_unpackhi_epi64(rows[0], rows[1]), _mm256_unpackhi_epi64(rows[2], rows[3])};
	columns[0] = (lanes)_mm256_permute2x128_si256(even[0], even[1], 0x20);
	columns[1] = (lanes)_mm256_permute2x128_si256(odd[0], odd[1], 0x20);
	columns[2] = (lanes)_mm256_permute2x128_si256(even[0], even[1], 0x31);
	columns[3] = (lanes)_mm256_permute2x128_si256(odd[0], odd[1], 0x31);
}

/* Hashes four adjacent inputs at once, one in each lane of a vector. `length` is a positive multiple of BLOCK_BYTES. */
INLINE_AVX2 void hash_lanes(const uint8_t *bytes, size_t length, uint8_t *hashes)
{
	lanes state[8], v[16], words[16];
	for (int i = 0; i < 8; i += 1)
		state[i] = (lanes){0} + iv[i];
	state[0] ^= 0x01010000 ^ HASH_BYTES;
	for (size_t at = 0; at < length; at += BLOCK_BYTES) {
		for (size_t i = 0; i < 16; i += LANES)
			load_columns(bytes + at + 8 * i, length, words + i);
#pragma GCC unroll 16
		for (size_t i = 0; i < 16; i += 1)
			v[i] = i < 8 ? state[i] : (lanes){0} + iv[i % 8];
		v[12] ^= at + BLOCK_BYTES;
		v[14] ^= at + BLOCK_BYTES == length ? UINT64_MAX : 0;
		MIX_BLOCK(state, v);
	}
	for (size_t lane = 0; lane < LANES; lane += 1)
		for (size_t i = 0; i < HASH_BYTES / 8; i += 1)
			memcpy(hashes + lane * HASH_BYTES + 8 * i, &(uint64_t){state[i][lane]}, 8);
}

__attribute__((target("avx512vl"))) static void hash_with_avx512(const uint8_t *bytes, size_t length,
                                                                 uint8_t *hashes)
{
	hash_lanes(bytes, length, hashes);
}

__attribute__((target("avx2"))) static void hash_with_avx2(const uint8_t *bytes, size_t length,
                                                           uint8_t *hashes)
{
	hash_lanes(bytes, length, hashes);
}

#endif

void hash_each(const void *bytes, size_t total_length, size_t length, uint8_t *hashes)
{
	const uint8_t *next = bytes, *end = next + total_length;
#ifdef __x86_64__
	bool has_lanes = length % BLOCK_BYTES == 0 && __builtin_cpu_supports("avx2");
	for (; has_lanes && (size_t)(end - next) >= LANES * length; next += LANES * length) {
		(__builtin_cpu_supports("avx512vl") ? hash_with_avx512 : hash_with_avx2)(next, length,
		                                                                         hashes);
		hashes += LANES * HASH_BYTES;
	}
#endif
	for (size_t rest; (rest = (size_t)(end - next)) > 0; next += MIN(rest, length), hashes += HASH_BYTES)
		hash_bytes(next, MIN(rest, length), hashes);
}

const char *encode_hex(const void *bytes, size_t length, char *hex)
{
	static const char digits[] = "0123456789abcdef";
	const uint8_t *input = bytes;
	for (size_t i = 0; i < length; i += 1) {
		hex[2 * i] = digits[input[i] >> 4];
		hex[2 * i + 1] = digits[input[i] & 15];
	}
	hex[2 * length] = '\0';
	return hex;
}
