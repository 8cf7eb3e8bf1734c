/* Encodes and counts the node's own requests. */
#include "server-link.h"

void send_own_request(struct server_link *server, const struct fuse_in_header *header, const void *body)
{
	server->request_count += 1;
	wire_send(&server->wire, MESSAGE_REQUEST, header, sizeof *header, body, header->len - sizeof *header);
}

void send_one_way(struct server_link *server, uint32_t opcode, uint64_t nodeid, const void *body,
                  size_t length)
{
	struct fuse_in_header header = {
		.len = (uint32_t)(sizeof header + length), .opcode = opcode, .nodeid = nodeid};
	send_own_request(server, &header, body);
}

void send_forget(struct server_link *server, uint64_t nodeid)
{
	send_one_way(server, FUSE_FORGET, nodeid, &(struct fuse_forget_in){1}, sizeof(struct fuse_forget_in));
}

void report_open(struct server_link *server, uint64_t nodeid, uint32_t command)
{
	struct opened_file opened = {nodeid, command & ~DAEMON_BIT};
	wire_send(&server->wire, MESSAGE_PREFETCH_OPENED, &opened, sizeof opened, NULL, 0);
}
