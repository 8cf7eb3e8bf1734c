/* Tracks the threads that are opening a named pipe, and the commands that have opened it. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "clock.h"
#include "memory.h"
#include "pipe-relay.h"

/* A sending relay cannot take a reader. It may be about to end, so the reader waits this long before it is refused. */
enum { TURNAROUND_MS = 500 };
/* Opens wait for the file server again once it is this many relays behind. */
enum { CLOSING_RELAYS_MAX = 64 };

static void count_user(struct pipe_thread *thread, uint32_t command, int change)
{
	uintptr_t count = (uintptr_t)map_get(&thread->user_counts, command) + (uintptr_t)change;
	map_put(&thread->user_counts, command, (void *)count);
	set_pipes_in_use(thread->fs->command_registry, command, count > 0);
}

static bool has_user(const struct relay *relay, const struct origin *origin)
{
	const struct pipe_user *each = relay->users;
	while (each != NULL &&
	       (each->origin.command != origin->command || each->origin.is_daemon != origin->is_daemon))
		each = each->next;
	return each != NULL;
}

static void send_open(struct relay *relay, const struct origin *origin, uint32_t usage, pid_t thread)
{
	if (!has_user(relay, origin)) {
		struct pipe_user *user = allocate(1, sizeof *user);
		*user = (struct pipe_user){relay->users, *origin, false};
		relay->users = user;
		count_user(relay->thread, origin->command, 1);
	}
	relay->reported_usage |= usage & PIPE_BOTH_ENDS;
	uint32_t command = origin->command | (origin->is_daemon ? DAEMON_BIT : 0);
	send_relay_message(relay, (struct pipe_message){0, PIPE_OPEN, usage, command, (uint32_t)thread},
	                   NULL);
}

void add_opener(struct relay *relay, const struct pipe_lookup *lookup, const struct open_call *call)
{
	struct opener *opener = allocate(1, sizeof *opener);
	*opener = (struct opener){relay->openers, OPENER_NEW, now_ms(), *call, *lookup};
	relay->openers = opener;
}

bool is_repeated_lookup(const struct pipe_thread *thread, const struct pipe_lookup *lookup,
                        const struct open_call *call)
{
	for (const struct relay *relay = thread->relays; relay != NULL; relay = relay->next)
		for (struct opener *each = relay->openers; each != NULL; each = each->next) {
			if (each->call.thread != call->thread ||
			    relay->entry.nodeid != lookup->response.entry.nodeid ||
			    each->state != OPENER_ADMITTED ||
			    strcmp(each->call.registers, call->registers) != 0)
				continue;
			each->call = *call;
			return relay->reader >= 0 && relay->writer < 0
			               ? !has_pipe_event(relay->reader, POLLHUP)
			               : !relay->has_received || count_unread_bytes(relay->writer) > 0;
		}
	return false;
}

static void release_lookup(struct relay *relay, struct opener *opener, int error)
{
	opener->state = OPENER_ADMITTED;
	opener->lookup.error = error;
	wire_send(&relay->thread->wire, MESSAGE_RESPONSE, &opener->lookup, sizeof opener->lookup, NULL, 0);
}

struct pipe_grant *get_grant(const struct relay *relay)
{
	return &relay->thread->grants[relay->entry.nodeid % PIPE_GRANTS_MAX];
}

static void record_grant(const struct relay *relay, const struct opener *opener)
{
	struct pipe_grant *grant = get_grant(relay);
	if (grant->nodeid != relay->entry.nodeid || grant->command != opener->lookup.origin.command)
		*grant = (struct pipe_grant){relay->entry.nodeid, opener->lookup.origin.command, 0};
	grant->ends |= opener->call.usage & PIPE_BOTH_ENDS;
}

/* Only a blocking open can go ahead, because the kernel makes it wait for a peer that the file server finds later. */
static bool is_granted(const struct relay *relay, const struct opener *opener)
{
	const struct pipe_grant *grant = get_grant(relay);
	size_t closing_count = 0;
	for (const struct relay *each = relay->thread->relays; each != NULL; each = each->next)
		closing_count += each->state == RELAY_CLOSING;
	return grant->nodeid == relay->entry.nodeid && grant->command == opener->lookup.origin.command &&
	       grant->ends == PIPE_BOTH_ENDS && !(opener->call.usage & PIPE_NONBLOCKING) &&
	       relay->state == RELAY_WAITING && closing_count < CLOSING_RELAYS_MAX;
}

void request_opens(struct relay *relay)
{
	uint32_t ends = relay->usage | get_opening_ends(relay, false);
	for (struct opener *each = relay->openers; each != NULL; each = each->next) {
		uint32_t usage = each->call.usage, new_ends = usage & PIPE_BOTH_ENDS & ~ends;
		if (each->state != OPENER_NEW || (new_ends & PIPE_READS && relay->state == RELAY_SENDING &&
		                                  now_ms() < each->since_ms + TURNAROUND_MS))
			continue;
		bool needs_peer = usage == (PIPE_WRITES | PIPE_NONBLOCKING) && !(ends & PIPE_READS);
		if (new_ends == 0 && !needs_peer && has_user(relay, &each->lookup.origin)) {
			release_lookup(relay, each, 0);
		} else if (is_granted(relay, each)) {
			/* No thread waits for the response. */
			send_open(relay, &each->lookup.origin, usage, -1);
			release_lookup(relay, each, 0);
		} else {
			each->state = OPENER_REQUESTED;
			send_open(relay, &each->lookup.origin, usage, each->call.thread);
		}
	}
}

void finish_open_request(struct relay *relay, const struct pipe_message *message)
{
	struct opener **link = &relay->openers, *opener;
	while ((opener = *link) != NULL &&
	       (opener->state != OPENER_REQUESTED || opener->call.thread != (pid_t)message->thread))
		link = &opener->next;
	if (opener == NULL)
		return;
	/* The kernel finds out by itself that there is no reader. It would repeat a failed lookup. */
	release_lookup(relay, opener, message->value == ENXIO ? 0 : (int)message->value);
	if (message->value != 0) {
		*link = opener->next;
		free(opener);
	} else if (relay->state == RELAY_WAITING) {
		record_grant(relay, opener);
	}
}

void remove_finished_openers(struct relay *relay, pid_t returned_thread)
{
	for (struct opener **link = &relay->openers, *each; (each = *link) != NULL;) {
		const struct open_call *call = &each->call;
		if (each->state != OPENER_ADMITTED ||
		    (call->thread != returned_thread && !has_call_returned(relay->thread->fs->proc, call))) {
			link = &each->next;
			continue;
		}
		relay->usage |= call->usage & PIPE_BOTH_ENDS;
		if (call->usage == (PIPE_READS | PIPE_NONBLOCKING))
			relay->early_reader = call->thread;
		*link = each->next;
		free(each);
	}
}

uint32_t get_opening_ends(const struct relay *relay, bool includes_requested)
{
	uint32_t usage = 0;
	for (const struct opener *each = relay->openers; each != NULL; each = each->next)
		if (each->state == OPENER_ADMITTED || (includes_requested && each->state == OPENER_REQUESTED))
			usage |= each->call.usage;
	return usage & PIPE_BOTH_ENDS;
}

void pass_on_openers(struct relay *relay, struct relay *successor)
{
	successor->usage = relay->usage & PIPE_BOTH_ENDS;
	successor->early_reader = relay->early_reader;
	successor->openers = relay->openers;
	relay->openers = NULL;
	for (struct opener *each = successor->openers; each != NULL; each = each->next)
		if (each->state == OPENER_REQUESTED)
			each->state = OPENER_NEW;
	uint32_t ends = successor->usage | get_opening_ends(successor, false);
	for (const struct pipe_user *each = relay->users; each != NULL && ends != 0; each = each->next)
		if (!each->is_exiting)
			send_open(successor, &each->origin, ends, 0);
	if (ends != 0 && successor->users == NULL)
		send_open(successor, &(struct origin){0}, ends, 0);
}

void find_exiting_users(struct relay *relay)
{
	int registry = relay->thread->fs->command_registry;
	for (struct pipe_user *each = relay->users; each != NULL; each = each->next) {
		uint32_t command = each->origin.command;
		each->is_exiting =
			command != 0 && (is_waiting_for_pipes(registry, command) ||
		                         (find_registered_command(registry, each->origin.supervisor) &
		                          COMMAND_ID_MASK) != command);
	}
}

void release_users(struct relay *relay, bool releases_all)
{
	for (struct pipe_user **link = &relay->users, *each; (each = *link) != NULL;) {
		if (!releases_all && !each->is_exiting) {
			link = &each->next;
			continue;
		}
		count_user(relay->thread, each->origin.command, -1);
		*link = each->next;
		free(each);
	}
}
