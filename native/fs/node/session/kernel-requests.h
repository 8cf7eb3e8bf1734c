/* The event loop's entry point for the kernel's requests. */
#ifndef DSH_KERNEL_REQUESTS_H
#define DSH_KERNEL_REQUESTS_H

#include "remote-fs.h"

/* Reads and handles a batch of requests from one connection. Returns false if the filesystem was unmounted. */
bool handle_kernel_requests(struct remote_fs *fs, struct connection *connection);
/* Dispatches the held requests whose wait is over (held-requests.h). */
void dispatch_held_requests(struct remote_fs *fs);
/* Dispatches the READs again that have waited for a file's blocks. */
void retry_waiting_reads(struct remote_fs *fs, struct manifest *manifest);

#endif
