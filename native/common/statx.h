/* Provides statx(2) for musl before 1.2.5, which lacks it. */
#ifndef DSH_STATX_H
#define DSH_STATX_H

#include <sys/stat.h>

#ifndef STATX_BASIC_STATS
#include <linux/stat.h>
#include <linux/types.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Calls statx(2) directly. Returns 0, or -1 with errno set. */
static inline int statx(int directory, const char *path, int flags, unsigned wanted, struct statx *status)
{
	return (int)syscall(SYS_statx, directory, path, flags, wanted, status);
}
#endif

#endif
