/* Adds up each command's waits for the file server, and reports them. */
#include "wait-meter.h"

#include <stdlib.h>
#include <sys/param.h>

#include "clock.h"
#include "memory.h"

enum {
	/* The amount of waiting after which reports are sent, so that a fast link hardly carries any. */
	REPORT_INTERVAL_MS = 1000,
	/*
	 * The longest pause between two responses that counts as a wait. A longer one is an outage or a frozen disk,
	 * which have notices of their own.
	 */
	PAUSE_MS_MAX = 2000,
};

struct command_meter {
	struct command_waits unreported;
	/* When the latest wait ended, and the latest one that counted as a round trip. */
	int64_t wait_end_ms;
	int64_t round_trip_end_ms;
};

static struct command_meter *get_command_meter(struct wait_meter *meter, uint32_t command)
{
	struct command_meter *result = map_get(&meter->by_command, command);
	if (result == NULL) {
		result = allocate(1, sizeof *result);
		result->unreported.command = command;
		map_put(&meter->by_command, command, result);
	}
	return result;
}

static void send_waits(struct wait_meter *meter, struct command_waits *waits)
{
	wire_send(&meter->server->wire, MESSAGE_WAITS, waits, sizeof *waits, NULL, 0);
	*waits = (struct command_waits){.command = waits->command};
}

/* Reports all waits, and frees the meters that have had none since the last time. Most of those commands have exited. */
static void report_all_waits(struct wait_meter *meter)
{
	struct map previous = meter->by_command;
	meter->by_command = (struct map){0};
	meter->unreported_ms = 0;
	MAP_FOR_EACH (struct command_meter, each, &previous) {
		struct command_waits *waits = &each->unreported;
		if (waits->round_trip_count == 0 && waits->read_ms == 0 && waits->change_ms == 0) {
			free(each);
			continue;
		}
		send_waits(meter, waits);
		map_put(&meter->by_command, waits->command, each);
	}
	map_clear(&previous);
}

/* Returns true for the requests that a later run need not send again. */
static bool is_cacheable(uint32_t opcode)
{
	return opcode == FUSE_READ || opcode == FUSE_LOOKUP || opcode == FUSE_READDIRPLUS ||
	       opcode == FUSE_READLINK;
}

void record_wait(struct wait_meter *meter, const struct pending_request *request)
{
	if (request->wait == WAIT_NONE || request->origin.command == 0)
		return;
	struct command_meter *command = get_command_meter(meter, request->origin.command);
	struct command_waits *waits = &command->unreported;
	int64_t end_ms = now_ms();

	/* Requests that overlap share their round trip and their time. */
	if (request->wait == WAIT_RESPONSE && request->start_ms >= command->round_trip_end_ms) {
		waits->round_trip_count += 1;
		command->round_trip_end_ms = end_ms;
	}
	int64_t wait_ms = MIN(end_ms - MAX(request->start_ms, command->wait_end_ms), PAUSE_MS_MAX);
	command->wait_end_ms = end_ms;

	/* A blocking lock request waits for the lock's holder rather than for the link. */
	if (request->header.opcode == FUSE_SETLKW)
		wait_ms = 0;
	*(is_cacheable(request->header.opcode) ? &waits->read_ms : &waits->change_ms) += (uint32_t)wait_ms;

	meter->unreported_ms += MAX(wait_ms, 1);
	if (meter->unreported_ms >= REPORT_INTERVAL_MS)
		report_all_waits(meter);
}

void report_waits(struct wait_meter *meter, uint32_t command)
{
	send_waits(meter, &get_command_meter(meter, command)->unreported);
}
