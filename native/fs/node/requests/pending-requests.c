/* Tracks pending requests, and abandons those whose processes are being killed. */
#include "pending-requests.h"

#include <stdlib.h>
#include <string.h>

#include "clock.h"
#include "command-registry.h"
#include "memory.h"
#include "node/kernel/fuse-messages.h"
#include "wire/wire.h"

static bool takes_response(uint32_t opcode)
{
	return opcode != FUSE_FORGET && opcode != FUSE_BATCH_FORGET && opcode != FUSE_INTERRUPT;
}

/* Returns true for the requests that complete what a process has done before, and so must never be dropped. */
static bool must_be_forwarded(const struct fuse_in_header *header)
{
	return header->opcode == FUSE_FLUSH || is_made_by_kernel(header);
}

bool add_pending_request(struct pending_requests *pending, const struct fuse_in_header *header,
                         struct origin origin)
{
	if (!takes_response(header->opcode))
		return true;
	/* Once the file server has left such a request unanswered, there is no point in waiting for it again. */
	bool is_hopeless = map_get(&pending->abandoned_counts, origin.command) != NULL &&
	                   is_being_killed(pending->commands, &origin);
	if (is_hopeless && !must_be_forwarded(header))
		return false;
	size_t length =
		header->opcode == FUSE_WRITE ? sizeof(struct fuse_write_in) : header->len - sizeof *header;
	struct pending_request *request = allocate(1, sizeof *request + length);
	int delay_ms = is_hopeless && header->opcode == FUSE_FLUSH ? 0 : KILL_CHECK_MS;
	int64_t start_ms = now_ms();
	*request = (struct pending_request){
		.origin = origin, .check_ms = start_ms + delay_ms, .start_ms = start_ms, .header = *header};
	memcpy(request->body, header + 1, length);
	if (pending->by_id.count == 0 || request->check_ms < pending->check_ms)
		pending->check_ms = request->check_ms;
	map_put(&pending->by_id, header->unique, request);
	return true;
}

static void count_abandoned(struct pending_requests *pending, uint32_t command, int change)
{
	uintptr_t count = (uintptr_t)map_get(&pending->abandoned_counts, command) + (uintptr_t)change;
	map_put(&pending->abandoned_counts, command, (void *)count);
}

/* Returns true if the request is abandoned, and changes a file or confirms acknowledged writes. */
static bool delays_exit(const struct pending_request *request)
{
	return request->state != REQUEST_WAITING &&
	       (request->header.opcode == FUSE_FLUSH || is_change(&request->header));
}

static void publish_changes_in_flight(const struct pending_requests *pending, uint32_t command)
{
	bool has_changes = false;
	MAP_FOR_EACH (const struct pending_request, each, &pending->by_id)
		has_changes |= each->origin.command == command && delays_exit(each);
	set_changes_in_flight(pending->commands->registry, command,
	                      has_changes ? CHANGES_IN_FLIGHT : CHANGES_NONE);
}

void remove_pending_request(struct pending_requests *pending, struct pending_request *request)
{
	map_remove(&pending->by_id, request->header.unique);
	if (request->state != REQUEST_WAITING) {
		count_abandoned(pending, request->origin.command, -1);
		publish_changes_in_flight(pending, request->origin.command);
	}
	free(request);
}

struct pending_request *find_killed_request(struct pending_requests *pending)
{
	int64_t now = now_ms();
	if (pending->by_id.count == 0 || now < pending->check_ms)
		return NULL;
	MAP_FOR_EACH (struct pending_request, each, &pending->by_id) {
		if (each->state != REQUEST_WAITING || now < each->check_ms)
			continue;
		each->check_ms = now + KILL_CHECK_MS;
		if (is_being_killed(pending->commands, &each->origin))
			return each;
	}
	pending->check_ms = now + KILL_CHECK_MS;
	return NULL;
}

void mark_abandoned(struct pending_requests *pending, struct pending_request *request)
{
	request->state = REQUEST_ABANDONED;
	count_abandoned(pending, request->origin.command, 1);
	if (delays_exit(request))
		set_changes_in_flight(pending->commands->registry, request->origin.command,
		                      CHANGES_IN_FLIGHT);
}

void record_blocked_filesystem(struct pending_requests *pending, uint64_t filesystem)
{
	MAP_FOR_EACH (const struct pending_request, each, &pending->by_id)
		if (delays_exit(each) && each->header.nodeid >> FILESYSTEM_SHIFT == filesystem)
			set_changes_in_flight(pending->commands->registry, each->origin.command,
			                      CHANGES_BLOCKED);
}
