/*
 * Measures how long each command waits for the file server, from which the agent estimates how long the command
 * would take locally. Concurrent requests count once.
 */
#include "clock.h"
#include "mount.h"

/* Returns true unless the command would wait for this request locally too, or does not wait for it at all. */
static bool is_overhead(const struct pending_request *request)
{
	return request->origin.command != 0 && request->header.opcode != FUSE_SETLKW &&
	       request->header.opcode != FUSE_RELEASE && request->header.opcode != FUSE_RELEASEDIR;
}

static struct wait_timer *find_timer(struct remote_fs *fs, const struct pending_request *request)
{
	return &fs->pending.timers[request->origin.command % FILE_WAIT_SLOT_COUNT];
}

void begin_file_wait(struct remote_fs *fs, const struct pending_request *request)
{
	const struct fuse_in_header *header = &request->header;
	struct wait_timer *timer = find_timer(fs, request);
	if (!is_overhead(request) || request->origin.command < timer->total.command)
		return;
	if (timer->total.command != request->origin.command)
		*timer = (struct wait_timer){.total.command = request->origin.command};
	if (timer->pending_count++ == 0)
		timer->since_ms = now_ms();
	timer->total.request_count += 1;
	timer->total.change_count +=
		is_change(header) || header->opcode == FUSE_FLUSH || header->opcode == FUSE_FSYNC;
}

void end_file_wait(struct remote_fs *fs, const struct pending_request *request)
{
	struct wait_timer *timer = find_timer(fs, request);
	if (!is_overhead(request) || timer->total.command != request->origin.command)
		return;
	timer->pending_count -= 1;
	/* Most short waits span no tick of this clock, so they cost no system call, but the sum is right on average. */
	int64_t elapsed_ms = now_ms() - timer->since_ms;
	if (elapsed_ms == 0)
		return;
	timer->since_ms += elapsed_ms;
	timer->total.wait_ms += (uint32_t)elapsed_ms;
	set_file_wait(fs->command_registry, &timer->total);
}
