/* The remote node's credit for write-behind: how much it may acknowledge before the data is written. */
#ifndef DSH_SERVER_WRITE_CREDIT_H
#define DSH_SERVER_WRITE_CREDIT_H

#include "server/runtime/filesystem.h"

/* A filesystem's last MESSAGE_WRITE_CREDIT, and the time of its last write that failed unexpectedly, or 0. */
struct granted_credit {
	uint64_t bytes;
	int64_t last_error_ms;
};

/* Tells the remote node how much it may write without waiting, if that has changed. `descriptor` is a file's, or -1. */
void update_write_credit(struct filesystem *fs, int descriptor);

#endif
