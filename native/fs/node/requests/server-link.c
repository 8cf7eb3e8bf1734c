/*
 * Encodes and counts the node's own requests.
 *
 * Decides which requests wait in the fair queue (fair-queue.h). A deferred request is not acknowledged, so the
 * kernel treats it as concurrent with all others, and they may overtake it. There are two exceptions:
 *
 * - The reads and writes of one file keep their order. The kernel unlocks a page before its WRITE has completed,
 *   so it may read the page again or write it back meanwhile.
 * - A command's changes follow its write-backs. Before Linux 6.16, munmap(2) does not wait for those.
 */
#include "server-link.h"

#include "node/kernel/fuse-messages.h"

/* A request that is about to be forwarded or deferred. */
struct new_request {
	const struct fuse_in_header *header;
	uint32_t command;
};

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

static const struct fuse_in_header *get_header(const struct deferred_message *message)
{
	return (const void *)message->body;
}

static bool is_read_or_write(const struct fuse_in_header *header)
{
	return header->opcode == FUSE_READ || header->opcode == FUSE_WRITE;
}

static bool accesses_file(const struct deferred_message *message, const void *nodeid)
{
	return is_read_or_write(get_header(message)) && message->label.nodeid == *(const uint64_t *)nodeid;
}

static bool has_id(const struct deferred_message *message, const void *id)
{
	return get_header(message)->unique == *(const uint64_t *)id;
}

/* Returns true for a write-back, and for any request that can only have been deferred in order to follow one. */
static bool holds_back_changes(const struct fuse_in_header *header)
{
	return !is_read_or_write(header) || is_made_by_kernel(header);
}

static bool must_precede(const struct deferred_message *earlier, const void *context)
{
	const struct new_request *request = context;
	const struct fuse_in_header *header = request->header;
	if (header->opcode == FUSE_FORGET || header->opcode == FUSE_BATCH_FORGET)
		return false;
	/* The file server ignores the interruption of a lock request that it has not seen. */
	if (header->opcode == FUSE_INTERRUPT)
		return has_id(earlier, &((const struct fuse_interrupt_in *)(header + 1))->unique) &&
		       !is_read_or_write(get_header(earlier));
	return (is_read_or_write(header) && accesses_file(earlier, &header->nodeid)) ||
	       (((earlier->label.command ^ request->command) & ~DAEMON_BIT) == 0 &&
	        holds_back_changes(get_header(earlier)) && !is_query(header->opcode));
}

bool try_defer_request(struct wire *wire, const struct fuse_in_header *header, uint32_t command)
{
	struct flow *flow = find_flow_to_follow(wire, must_precede, &(struct new_request){header, command});
	if (flow == NULL && header->opcode == FUSE_WRITE)
		flow = choose_flow(wire, command, header->len);
	if (flow != NULL)
		defer_message(wire, flow, (struct message_label){MESSAGE_REQUEST, command, header->nodeid},
		              header, header->len, "", 0);
	return flow != NULL;
}

bool has_deferred_access(const struct wire *wire, uint64_t nodeid)
{
	return find_deferred_message(wire, accesses_file, &nodeid) != NULL;
}

struct deferred_message *find_deferred_request(const struct wire *wire, uint64_t id)
{
	return find_deferred_message(wire, has_id, &id);
}
