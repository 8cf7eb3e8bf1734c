/*
 * Stores recipe costs (CPU times) in a direct-mapped table in a file, which concurrent recipe shells share
 * without locking. The key is a command's signature, a hash that similar commands share.
 */
#include "recipe-costs.h"

#include <fcntl.h>
#include <stdbool.h>
#include <unistd.h>

#include "clock.h"

enum {
	ENTRY_COUNT = 8192,
	/*
	 * A command that takes at least this much CPU time is worth running remotely. For comparison,
	 * dispatching a command costs the local node 2 to 5 ms of CPU time, and also adds overhead on the
	 * remote node.
	 */
	LONG_COST_MS_MIN = 20,
	/*
	 * If the first measurement of a signature is still running after this time, commands with that
	 * signature count as COST_LONG.
	 */
	MEASUREMENT_AGE_MS_MAX = 20,
	/* The weight of earlier measurements in the moving average, relative to a new one. */
	HISTORY_WEIGHT = 3,
	COST_MS_MAX = 1000000,
	/* One in this many short commands is measured again. */
	REMEASURE_ONE_IN = 32,
};

/* An entry of the table. If two processes write the same entry at once, one of the writes wins. */
struct entry {
	/* The upper 32 bits of the signature. Its lowest bits determine the entry's position in the table. */
	uint32_t signature;
	/* 0 if unknown, the cost in ms plus 1, or one of the flags below. */
	uint32_t value;
};

/*
 * The first command with this signature is still running. The value's low 30 bits hold that command's start
 * time in ms.
 */
#define RUNNING_SINCE (UINT32_C(1) << 31)
/* Commands with this signature always run locally. */
#define PINNED_LOCAL (UINT32_C(1) << 30)

static off_t entry_offset(uint64_t signature)
{
	return (off_t)(signature % ENTRY_COUNT * sizeof(struct entry));
}

static uint32_t read_value(const struct recipe_cost_entry *handle)
{
	struct entry entry;
	bool is_found =
		pread(handle->file, &entry, sizeof entry, entry_offset(handle->signature)) == sizeof entry &&
		entry.signature == (uint32_t)(handle->signature >> 32);
	return is_found ? entry.value : 0;
}

static void write_value(const struct recipe_cost_entry *handle, uint32_t value)
{
	struct entry entry = {.signature = (uint32_t)(handle->signature >> 32), .value = value};
	/* After a failed write, the next command with this signature is measured again. */
	if (pwrite(handle->file, &entry, sizeof entry, entry_offset(handle->signature)) < 0)
		return;
}

/* Returns the low 30 bits of the time in ms, which fit into an entry next to the flags. */
static uint32_t truncated_now_ms(void)
{
	return (uint32_t)now_ms() & (PINNED_LOCAL - 1);
}

struct recipe_cost_entry recipe_cost_entry_open(const char *path, uint64_t signature)
{
	int file = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	return (struct recipe_cost_entry){.file = file, .signature = signature};
}

enum recipe_cost recipe_cost(const struct recipe_cost_entry *handle)
{
	uint32_t value = read_value(handle);
	if (value == PINNED_LOCAL)
		return COST_SHORT;
	if (value & RUNNING_SINCE) {
		uint32_t age_ms = (truncated_now_ms() - value) & (PINNED_LOCAL - 1);
		return age_ms < MEASUREMENT_AGE_MS_MAX ? COST_UNKNOWN : COST_LONG;
	}
	if (value > LONG_COST_MS_MIN)
		return COST_LONG;
	return value == 0 || getpid() % REMEASURE_ONE_IN == 0 ? COST_UNKNOWN : COST_SHORT;
}

void recipe_cost_start_measurement(const struct recipe_cost_entry *handle)
{
	if (read_value(handle) == 0)
		write_value(handle, RUNNING_SINCE | truncated_now_ms());
}

void recipe_cost_record(const struct recipe_cost_entry *handle, uint32_t cpu_ms)
{
	uint32_t before = read_value(handle);
	bool is_first = before == 0 || (before & RUNNING_SINCE) != 0;
	uint32_t sample = (cpu_ms < COST_MS_MAX ? cpu_ms : COST_MS_MAX) + 1;
	if (before != PINNED_LOCAL)
		write_value(handle,
		            is_first ? sample : (before * HISTORY_WEIGHT + sample) / (HISTORY_WEIGHT + 1));
}

void recipe_cost_cancel_measurement(const struct recipe_cost_entry *handle)
{
	if (read_value(handle) & RUNNING_SINCE)
		write_value(handle, 0);
}

void recipe_cost_pin_local(const struct recipe_cost_entry *handle)
{
	write_value(handle, PINNED_LOCAL);
}
