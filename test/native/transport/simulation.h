/* What the simulations of the transport's state machines share. Each takes a seed and a number of trials. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

static uint64_t random_state;

/* Exits with a message unless the condition holds. */
#define CHECK(condition) \
	((condition) ? (void)0 : (fprintf(stderr, "line %d: %s\n", __LINE__, #condition), exit(1)))

/* SplitMix64's output function. */
static inline uint64_t mix(uint64_t value)
{
	value = (value ^ value >> 30) * 0xbf58476d1ce4e5b9;
	value = (value ^ value >> 27) * 0x94d049bb133111eb;
	return value ^ value >> 31;
}

/* Returns a number from 0 to `limit` - 1. */
static inline size_t random_below(size_t limit)
{
	return (size_t)(mix(random_state += 0x9e3779b97f4a7c15) % limit);
}

/* Returns a size from 0 to `max`. Each order of magnitude is about equally likely. */
static inline size_t random_size(size_t max)
{
	return random_below((max >> random_below(16)) + 1);
}

/* Returns the byte that a stream must have at a position. */
static inline uint8_t expected_byte(uint64_t stream, uint64_t position)
{
	return (uint8_t)mix(stream << 48 | position);
}
