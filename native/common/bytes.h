/* Reads and writes big-endian integers at any alignment. The caller must check the bounds. */
#ifndef DSH_BYTES_H
#define DSH_BYTES_H

#include <stdint.h>

/* Returns the big-endian 16-bit integer at `at`. */
static inline uint16_t read_u16(const uint8_t *at)
{
	return (uint16_t)((at[0] << 8) | at[1]);
}

/* Returns the big-endian 32-bit integer at `at`. */
static inline uint32_t read_u32(const uint8_t *at)
{
	return ((uint32_t)read_u16(at) << 16) | read_u16(at + 2);
}

/* Returns the big-endian 64-bit integer at `at`. */
static inline uint64_t read_u64(const uint8_t *at)
{
	return ((uint64_t)read_u32(at) << 32) | read_u32(at + 4);
}

/* Stores `value` at `at` as 2 big-endian bytes. */
static inline void write_u16(uint8_t *at, uint16_t value)
{
	at[0] = (uint8_t)(value >> 8);
	at[1] = (uint8_t)value;
}

/* Stores `value` at `at` as 4 big-endian bytes. */
static inline void write_u32(uint8_t *at, uint32_t value)
{
	write_u16(at, (uint16_t)(value >> 16));
	write_u16(at + 2, (uint16_t)value);
}

/* Stores `value` at `at` as 8 big-endian bytes. */
static inline void write_u64(uint8_t *at, uint64_t value)
{
	write_u32(at, (uint32_t)(value >> 32));
	write_u32(at + 4, (uint32_t)value);
}

#endif
