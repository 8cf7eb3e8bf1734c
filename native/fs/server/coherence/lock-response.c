/*
 * Delays the response that grants a lock until all earlier local changes have been turned into invalidations.
 * The new holder must see what the previous one wrote, which may be on another filesystem than the lock.
 */
#include "lock-response.h"

#include <stdlib.h>
#include <string.h>

#include "inotify-reader.h"
#include "memory.h"
#include "server/cache/event-queue.h"
#include "server/runtime/output.h"

struct lock_response {
	struct lock_response *next;
	/* The number of events that must have been handled. */
	uint64_t event_count;
	struct fuse_out_header header;
	struct fuse_ioctl_out body;
};

void send_lock_response(struct server *server, const struct fuse_out_header *header, const void *body)
{
	struct lock_response *response = allocate(1, sizeof *response);
	response->header = *header;
	if (header->len == sizeof *header + sizeof response->body)
		memcpy(&response->body, body, sizeof response->body);
	response->event_count = distribute_events(server);
	pthread_mutex_lock(&server->lock);
	response->next = server->lock_responses;
	server->lock_responses = response;
	pthread_mutex_unlock(&server->lock);
	if (send_due_lock_responses(server))
		wake_main_thread(server);
}

bool send_due_lock_responses(struct server *server)
{
	pthread_mutex_lock(&server->lock);
	for (struct lock_response **link = &server->lock_responses, *each; (each = *link) != NULL;) {
		if (!are_events_handled(server, each->event_count)) {
			link = &each->next;
			continue;
		}
		send_message(server->output, MESSAGE_LOCK_RESPONSE, &each->header, sizeof each->header,
		             &each->body, each->header.len - sizeof each->header);
		*link = each->next;
		free(each);
	}
	bool has_more = server->lock_responses != NULL;
	pthread_mutex_unlock(&server->lock);
	return has_more;
}
