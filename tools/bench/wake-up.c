/* wake-up COUNT: sleeps so often, as an interactive program does, and prints how late it woke each time, in microseconds. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { SLEEP_US = 3700 };

static long now_us(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

int main(int count, char *words[])
{
	for (int left = count == 2 ? atoi(words[1]) : 0; left > 0; left -= 1) {
		long before_us = now_us();
		nanosleep(&(struct timespec){.tv_nsec = SLEEP_US * 1000}, NULL);
		printf("%ld\n", now_us() - before_us - SLEEP_US);
	}
	return 0;
}
