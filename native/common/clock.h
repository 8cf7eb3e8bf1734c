/* Clocks, deadlines and poll(2) timeouts, all in milliseconds. */
#ifndef DSH_CLOCK_H
#define DSH_CLOCK_H

#include <stdint.h>

/* A deadline that never expires. */
#define NEVER INT64_MAX
/* The time within which all processes of a login session get SIGTERM when that session is stopped. */
enum { SESSION_STOP_MS = 1000 };

/* Returns the time on CLOCK_MONOTONIC. All deadlines except leases use this clock. */
int64_t now_ms(void);
/* Returns the time on CLOCK_BOOTTIME, which also advances while the computer is suspended. */
int64_t boot_time_ms(void);
/* Returns the time since the Unix epoch, on CLOCK_REALTIME. */
int64_t wall_clock_ms(void);
/* Returns the time left until a deadline as a poll(2) timeout: 0 if it has passed, and -1 for NEVER. */
int ms_until(int64_t deadline_ms);
/* Returns the shorter of two poll(2) timeouts, where -1 means no limit. */
int min_timeout_ms(int one, int other);
/* Limits a duration to 32 bits, which hold 49 days. */
uint32_t clamp_ms(uint64_t ms);

#endif
