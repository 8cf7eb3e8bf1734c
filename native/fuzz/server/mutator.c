/* Mutates the file server's inputs step by step, because inserting a single byte would garble all later steps. */
#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "harness.h"

static size_t random_below(unsigned *seed, size_t limit)
{
	return (size_t)rand_r(seed) / 16 % limit;
}

/* Returns a random step. Most are valid requests, because only those build up state in the server. */
static struct step random_step(unsigned *seed)
{
	struct step step;
	for (size_t i = 0; i < sizeof step; i += 1)
		((uint8_t *)&step)[i] = (uint8_t)random_below(seed, 256);
	if (random_below(seed, 4) != 0)
		step.flags = 0;
	for (size_t i = 0; i < sizeof step.patches / sizeof step.patches[0]; i += 1)
		if (random_below(seed, 5) != 0)
			step.patches[i] = (struct patch){0};
	return step;
}

static size_t mutate_once(struct step *steps, size_t count, size_t capacity, unsigned *seed)
{
	size_t kind = count == 0 ? 0 : random_below(seed, 8);
	size_t at = random_below(seed, kind < 4 ? count + 1 : count);
	if (kind < 4 && count < capacity) {
		struct step step = kind == 3 ? steps[random_below(seed, count)] : random_step(seed);
		/* Often do something else with the files of the previous step. */
		if (kind == 2 && at > 0)
			memcpy(step.nodes, steps[at - 1].nodes, sizeof step.nodes);
		memmove(steps + at + 1, steps + at, (count - at) * sizeof *steps);
		steps[at] = step;
		return count + 1;
	}
	if (kind == 4) {
		memmove(steps + at, steps + at + 1, (count - at - 1) * sizeof *steps);
		return count - 1;
	}
	if (at < count)
		((uint8_t *)&steps[at])[random_below(seed, sizeof *steps)] = (uint8_t)random_below(seed, 256);
	return count;
}

size_t LLVMFuzzerCustomMutator(uint8_t *bytes, size_t length, size_t capacity, unsigned seed)
{
	size_t count = length / sizeof(struct step), count_max = capacity / sizeof(struct step);
	/* Starting a server costs as much as many requests, so change several steps at once. */
	for (size_t rounds = 1 + random_below(&seed, 8); rounds > 0; rounds -= 1)
		count = mutate_once((struct step *)bytes, count,
		                    count_max < STEPS_MAX ? count_max : STEPS_MAX, &seed);
	return count * sizeof(struct step);
}
