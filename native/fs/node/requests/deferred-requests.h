/* The requests that wait in the fair queue. */
#ifndef DSH_DEFERRED_REQUESTS_H
#define DSH_DEFERRED_REQUESTS_H

#include "wire/wire.h"

/* Defers a command's request if it must wait. Returns false if it can be forwarded now. */
bool try_defer_request(struct wire *wire, const struct fuse_in_header *header, uint32_t command);
/* Returns true if a READ or WRITE of the file is deferred. */
bool has_deferred_access(const struct wire *wire, uint64_t nodeid);
/* Returns the deferred request with this ID, or NULL. */
struct deferred_message *find_deferred_request(const struct wire *wire, uint64_t id);

#endif
