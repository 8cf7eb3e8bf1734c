/* Reads the system clocks and converts deadlines to timeouts. */
#include "clock.h"

#include <time.h>

static int64_t read_ms(clockid_t clock)
{
	struct timespec now;
	clock_gettime(clock, &now);
	return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int64_t now_ms(void)
{
	return read_ms(CLOCK_MONOTONIC);
}

int64_t boot_time_ms(void)
{
	return read_ms(CLOCK_BOOTTIME);
}

int64_t wall_clock_ms(void)
{
	return read_ms(CLOCK_REALTIME);
}

int ms_until(int64_t deadline_ms)
{
	if (deadline_ms == NEVER)
		return -1;
	int64_t remaining_ms = deadline_ms - now_ms();
	if (remaining_ms < 0)
		return 0;
	return remaining_ms > INT32_MAX ? INT32_MAX : (int)remaining_ms;
}

int min_timeout_ms(int one, int other)
{
	if (one < 0 || other < 0)
		return one < 0 ? other : one;
	return one < other ? one : other;
}

uint32_t clamp_ms(uint64_t ms)
{
	return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}
