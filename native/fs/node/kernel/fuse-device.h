/* Reads requests from a connection's /dev/fuse descriptor, and writes responses to it. */
#ifndef DSH_FUSE_DEVICE_H
#define DSH_FUSE_DEVICE_H

#include "connections.h"
#include "kernel-abi.h"

/*
 * Reads the next request into `bytes`, and makes its ID unique among all connections. Returns false and sets
 * errno if there is none.
 */
bool kernel_receive(const struct connection *connection, void *bytes, size_t capacity);
/* Adds a request to `inspected_requests` if its response may reveal a directory or concern a foreign inode. */
void inspect_request(struct connection *connection, const struct fuse_in_header *request);
/* Writes a response to the connection that made the request. */
void kernel_send(const struct connection *connection, struct fuse_out_header header, const void *body);
/* Returns the header of a response with `length` bytes of body. `error` is a positive errno value, or 0. */
struct fuse_out_header make_response_header(const struct fuse_in_header *request, int error, size_t length);

#endif
