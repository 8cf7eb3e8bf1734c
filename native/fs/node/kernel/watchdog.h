/* The watchdog, which unblocks the other threads once the main thread has exited. */
#ifndef DSH_WATCHDOG_H
#define DSH_WATCHDOG_H

#include <stdbool.h>

/* The most connections. Each costs a descriptor and two threads. Further filesystems become foreign inodes. */
enum { CONNECTIONS_MAX = 256 };

/*
 * Forks the watchdog, a process that fails FUSE requests once the main thread has exited. Call it before
 * starting any thread. Returns false and sets errno on failure.
 */
bool watchdog_start(void);
/* Sends the watchdog a copy of a connection's descriptor. Returns false and sets errno on failure. */
bool watchdog_add_device(int clone);
/*
 * Gives the calling thread a private descriptor table with only these two descriptors, either of which may be -1.
 * Returns false and sets errno on failure.
 */
bool watchdog_add_thread(int descriptor, int other);

#endif
