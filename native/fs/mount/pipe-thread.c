/* The event loop of the pipe thread, which creates and ends the relays. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "memory.h"
#include "pipe-relay.h"

/* Posted once the thread has its own descriptor table, or has failed. */
static sem_t started;

void send_relay_message(const struct relay *relay, struct pipe_message message, struct buffer *records)
{
	size_t length = records == NULL ? 0 : buffer_length(records);
	struct {
		struct fuse_in_header header;
		struct pipe_message message;
	} request = {{.opcode = OPCODE_PIPE, .nodeid = relay->entry.nodeid, .pid = relay->command}, message};
	request.header.len = (uint32_t)(sizeof request + length);
	request.message.relay = relay->id;
	wire_send(&relay->thread->wire, MESSAGE_REQUEST, &request, sizeof request,
	          length > 0 ? buffer_front(records) : NULL, length);
	if (records != NULL)
		buffer_free(records);
}

/* Appends a relay for the FIFO of `model`, and takes over its descriptor. */
static struct relay *add_relay(struct relay *model)
{
	struct relay **link = &model->thread->relays;
	while (*link != NULL)
		link = &(*link)->next;
	*link = allocate(1, sizeof **link);
	**link = (struct relay){.thread = model->thread,
	                        .id = ++model->thread->last_id,
	                        .command = model->command,
	                        .connection = model->connection,
	                        .entry = model->entry,
	                        .fifo = model->fifo,
	                        .reader = -1,
	                        .writer = -1};
	model->fifo = -1;
	return *link;
}

void close_relay(struct relay *relay, struct buffer *leftovers)
{
	close_descriptor(&relay->reader);
	close_descriptor(&relay->writer);
	bool wants_data_back = relay->state == RELAY_BROKEN && relay->usage & PIPE_READS;
	relay->state = RELAY_CLOSING;
	send_relay_message(relay, (struct pipe_message){.type = PIPE_CLOSE, .value = wants_data_back},
	                   leftovers);
	if (relay->usage & PIPE_BOTH_ENDS || relay->openers != NULL) {
		struct relay *successor = add_relay(relay);
		pass_on_openers(relay, successor);
		request_opens(successor);
	}
}

static bool is_idle(const struct relay *relay)
{
	return relay->state == RELAY_WAITING && relay->resume_ms == 0 &&
	       (relay->openers == NULL || relay->openers->state == OPENER_ADMITTED);
}

/* `returned_thread` is about to open the FIFO `nodeid`, unless both are 0. */
static void run_relays(struct pipe_thread *thread, pid_t returned_thread, uint64_t nodeid)
{
	size_t idle_count = 0;
	for (const struct relay *each = thread->relays; each != NULL; each = each->next)
		idle_count += is_idle(each);
	for (struct relay *each = thread->relays; each != NULL; each = each->next) {
		bool is_involved = each->entry.nodeid == nodeid ||
		                   (each->openers != NULL && each->openers->call.thread == returned_thread);
		if (each->state == RELAY_CLOSING ||
		    (is_idle(each) && !is_involved && now_ms() < each->check_ms))
			continue;
		each->check_ms = schedule_pipe_check(idle_count);
		/* This comes first, so that the relay sees all that an exiting command has done. */
		find_exiting_users(each);
		remove_finished_openers(each, returned_thread);
		run_relay(each);
		request_opens(each);
		bool is_draining = each->reader >= 0 && has_pipe_event(each->reader, POLLHUP);
		if (each->state != RELAY_CLOSING && !is_draining)
			release_users(each, false);
	}
	thread->fs->pipes.has_relays = thread->relays != NULL;
}

/* Returns the relay for a lookup's FIFO, which may be new. Returns NULL and sets errno on failure. */
static struct relay *get_relay(struct pipe_thread *thread, const struct pipe_lookup *lookup)
{
	char path[2 * ANCHOR_NAME_BYTES], root[ANCHOR_NAME_BYTES];
	struct relay model = {.thread = thread,
	                      .command = lookup->origin.command,
	                      .entry = lookup->response.entry,
	                      .connection =
	                              find_request_connection(thread->fs, lookup->response.header.unique)};
	for (struct relay *each = thread->relays; each != NULL; each = each->next)
		if (each->fifo >= 0 && each->connection == model.connection &&
		    each->entry.nodeid == model.entry.nodeid) {
			each->entry = model.entry;
			return each->state == RELAY_CLOSING ? add_relay(each) : each;
		}
	snprintf(path, sizeof path, "%s/%" PRIu64, format_anchor_name(model.connection->anchor, root),
	         thread->last_id);
	thread->fs->pipes.current_entry = &lookup->response.entry;
	model.fifo = open(path, O_PATH | O_CLOEXEC);
	return model.fifo < 0 ? NULL : add_relay(&model);
}

static void on_lookup(struct pipe_thread *thread, struct pipe_lookup lookup)
{
	struct open_call call;
	if (read_open_call(thread->fs->proc, lookup.origin.thread, &call) &&
	    !is_repeated_lookup(thread, &lookup, &call)) {
		/* Whatever the process has closed before must take effect first, also on other pipes. */
		run_relays(thread, call.thread, lookup.response.entry.nodeid);
		struct relay *relay = get_relay(thread, &lookup);
		if (relay != NULL) {
			add_opener(relay, &lookup, &call);
			request_opens(relay);
			return;
		}
		lookup.error = errno;
	}
	wire_send(&thread->wire, MESSAGE_RESPONSE, &lookup, sizeof lookup, NULL, 0);
}

/* The processes that have the pipe open are about to be killed, so a successor must not stand in for them. */
static void on_fenced(struct relay *relay)
{
	for (struct opener **link = &relay->openers, *each; (each = *link) != NULL;) {
		if (each->state == OPENER_REQUESTED && relay->users != NULL && relay->users->next == NULL) {
			finish_open_request(
				relay,
				&(struct pipe_message){.value = EIO, .thread = (uint32_t)each->call.thread});
		} else if (each->state == OPENER_ADMITTED) {
			*link = each->next;
			free(each);
		} else {
			link = &each->next;
		}
	}
	relay->usage = 0;
	close_relay(relay, NULL);
}

static void remove_relay(struct relay **link)
{
	struct relay *relay = *link;
	*link = relay->next;
	release_users(relay, true);
	close_descriptor(&relay->fifo);
	buffer_free(&relay->received);
	free(relay);
}

static void on_pipe_message(struct pipe_thread *thread, const struct pipe_message *message, size_t length)
{
	struct relay **link = &thread->relays;
	while (*link != NULL && (*link)->id != message->relay)
		link = &(*link)->next;
	/* Anything else is a refusal, or comes from a peer. */
	if (*link != NULL && message->type != PIPE_CLOSED &&
	    (message->type != PIPE_OPENED || message->value != 0))
		get_grant(*link)->ends = 0;
	if (*link == NULL || ((*link)->state == RELAY_CLOSING) != (message->type == PIPE_CLOSED))
		return;
	if (message->type == PIPE_CLOSED)
		remove_relay(link);
	else if (message->type == PIPE_OPENED)
		finish_open_request(*link, message);
	else if (message->type == PIPE_FENCED)
		on_fenced(*link);
	else
		handle_peer_message(*link, message, length - sizeof *message);
}

static bool on_message(void *thread, const struct message *message, const void *body)
{
	if (message->type == MESSAGE_RESPONSE)
		on_lookup(thread, *(const struct pipe_lookup *)body);
	else
		on_pipe_message(thread, body, message->length);
	return true;
}

/* Returns false on a timeout. */
static bool wait_for_events(struct pipe_thread *thread, int wait_ms)
{
	struct buffer all = {0};
	struct pollfd watched = flush_pipe_link(&(struct pipe_link){.wire = &thread->wire});
	buffer_append(&all, &watched, sizeof watched);
	for (const struct relay *each = thread->relays; each != NULL; each = each->next) {
		watched = watch_relay(each);
		buffer_append(&all, &watched, sizeof watched);
	}
	int count = poll((void *)buffer_front(&all), buffer_length(&all) / sizeof watched,
	                 thread->relays == NULL ? -1 : wait_ms);
	buffer_free(&all);
	return count != 0;
}

static bool init_descriptors(const struct pipe_thread *thread)
{
	const struct remote_fs *fs = thread->fs;
	int retained[] = {thread->wire.input, fs->all_threads_lifeline, fs->proc, fs->command_registry};
	struct rlimit files;
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
	if (unshare(CLONE_FILES) < 0)
		return false;
	close_descriptors_except(retained, sizeof retained / sizeof retained[0]);
	/* close_descriptor never closes the standard descriptors, so no pipe may get their numbers. */
	for (int each = 0; each <= STDERR_FILENO; each += 1)
		dup2(fs->proc, each);
	return init_records();
}

static void *run_thread(void *argument)
{
	struct pipe_thread *thread = argument;
	bool is_ready = init_descriptors(thread);
	thread->fs->pipes.thread_id = is_ready ? (uint32_t)syscall(SYS_gettid) : 0;
	sem_post(&started);
	for (int wait_ms = 1;
	     is_ready && wire_fill(&thread->wire) && wire_dispatch(&thread->wire, on_message, thread);) {
		run_relays(thread, 0, 0);
		wait_ms = wait_for_events(thread, wait_ms) ? 1 : MIN(2 * wait_ms, PIPE_CHECK_MS_MAX);
	}
	return NULL;
}

struct wire *start_pipe_thread(struct remote_fs *fs)
{
	static struct pipe_thread thread;
	static struct wire wire;
	int sockets[2];
	pthread_t id;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, sockets) < 0)
		return NULL;
	thread.fs = fs;
	thread.wire.input = thread.wire.output = sockets[1];
	wire.input = wire.output = sockets[0];
	sem_init(&started, 0, 0);
	if (pthread_create(&id, NULL, run_thread, &thread) == 0)
		while (sem_wait(&started) < 0)
			continue;
	close(sockets[1]);
	if (fs->pipes.thread_id != 0)
		return &wire;
	close(sockets[0]);
	return NULL;
}
