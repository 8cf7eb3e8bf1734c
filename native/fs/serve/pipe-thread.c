/* Checks the node's messages about named pipes, and passes them to the thread that runs the relays. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "memory.h"
#include "pipes.h"
#include "recipe-refusals.h"

/* This bounds the memory and the descriptors that a node can take. */
enum { RELAYS_MAX = 1024 };

/* Pointers to struct pipe_request, and an eventfd(2) that is -1 until the thread has started. */
static struct buffer inbox;
static int wakeup = -1;
static pthread_mutex_t inbox_lock = PTHREAD_MUTEX_INITIALIZER;

/* The relays, oldest first. Only the thread uses them. */
static struct local_pipe *pipes;

bool has_predecessor(const struct local_pipe *pipe)
{
	const struct local_pipe *each = pipes;
	while (each != pipe && !(each->nodeid == pipe->nodeid && each->is_closing && each->writer >= 0))
		each = each->next;
	return each != pipe;
}

static void run_pipes(void)
{
	size_t idle_count = 0;
	for (const struct local_pipe *each = pipes; each != NULL; each = each->next)
		idle_count += !each->has_peer && !each->is_closing;
	for (struct local_pipe **link = &pipes, *each; (each = *link) != NULL;) {
		if (each->has_peer || each->is_closing || each->check_ms <= now_ms()) {
			run_pipe_unless_fenced(each);
			each->check_ms = schedule_pipe_check(idle_count);
		}
		if (each->is_closing && each->writer < 0) {
			*link = each->next;
			send_pipe_event(each, PIPE_CLOSED, 0);
			free_local_pipe(each);
		} else {
			link = &each->next;
		}
	}
}

static struct local_pipe *create_pipe(struct server *server, struct pipe_request *request)
{
	struct local_pipe *pipe = allocate(1, sizeof *pipe);
	*pipe = (struct local_pipe){.server = server,
	                            .id = request->message.relay,
	                            .nodeid = request->nodeid,
	                            .fifo = request->fifo,
	                            .reader = -1,
	                            .writer = -1};
	request->fifo = -1;
	return pipe;
}

static void route_pipe_request(struct server *server, struct pipe_request *request)
{
	const struct pipe_message *message = &request->message;
	struct local_pipe **link = &pipes;
	int count = 0;
	/* The nodeid must match too, because the policy was applied to that FIFO. */
	for (; *link != NULL && ((*link)->id != message->relay || (*link)->nodeid != request->nodeid);
	     count += 1)
		link = &(*link)->next;
	if (*link == NULL && message->type == PIPE_OPEN &&
	    count < MIN(RELAYS_MAX, server->descriptors_max / 8))
		*link = create_pipe(server, request);
	if (*link != NULL)
		handle_pipe_request(*link, request);
	else if (message->type == PIPE_OPEN)
		send_pipe_opened(server, *message, ENFILE);
	else if (message->type == PIPE_CLOSE)
		send_pipe_event(&(struct local_pipe){.server = server, .id = message->relay}, PIPE_CLOSED, 0);
}

static void read_inbox(struct server *server)
{
	pthread_mutex_lock(&inbox_lock);
	struct buffer requests = inbox;
	inbox = (struct buffer){0};
	eventfd_read(wakeup, &(eventfd_t){0});
	pthread_mutex_unlock(&inbox_lock);
	for (struct pipe_request *each; buffer_length(&requests) > 0;
	     buffer_consume(&requests, sizeof each)) {
		memcpy(&each, buffer_front(&requests), sizeof each);
		route_pipe_request(server, each);
		server->backlog_bytes -= sizeof *each + each->length;
		close_descriptor(&each->fifo);
		free(each);
	}
	buffer_free(&requests);
}

static void *run_pipe_thread(void *server)
{
	static const atomic_bool never;
	for (int wait_ms = 1;;) {
		read_inbox(server);
		run_pipes();
		flush_worker_messages(server, &never);
		struct pollfd watched[1 + RELAYS_MAX];
		nfds_t count = 0;
		watched[count++] = (struct pollfd){wakeup, POLLIN, 0};
		for (const struct local_pipe *each = pipes; each != NULL; each = each->next)
			watched[count++] = watch_local_pipe(each);
		bool is_idle = poll(watched, count, pipes == NULL ? -1 : wait_ms) == 0;
		count = 1;
		for (struct local_pipe *each = pipes; each != NULL; each = each->next)
			if (watched[count++].revents != 0)
				each->check_ms = 0;
		wait_ms = is_idle ? MIN(2 * wait_ms, PIPE_CHECK_MS_MAX) : 1;
	}
	return NULL;
}

/* Queues a copy of a request for the thread. Returns false if the thread cannot be started. */
static bool post_pipe_request(struct server *server, const struct pipe_request *request, const void *records)
{
	pthread_mutex_lock(&inbox_lock);
	if (wakeup < 0 && init_records() && (wakeup = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) >= 0 &&
	    !start_thread(run_pipe_thread, server))
		close_descriptor(&wakeup);
	bool is_running = wakeup >= 0;
	if (is_running) {
		struct pipe_request *copy = reallocate(NULL, 1, sizeof *copy + request->length);
		*copy = *request;
		memcpy(copy->records, records, request->length);
		server->backlog_bytes += sizeof *copy + request->length;
		buffer_append(&inbox, &copy, sizeof copy);
		eventfd_write(wakeup, 1);
	}
	pthread_mutex_unlock(&inbox_lock);
	return is_running;
}

static int check_end(struct filesystem *fs, struct inode *inode, enum pipe_usage end)
{
	int error = end == PIPE_READS ? check_read(fs, inode) : check_write(fs, inode);
	if (error != 0)
		return error;
	int mode = end == PIPE_READS ? R_OK : W_OK;
	return faccessat(AT_FDCWD, proc_fd_path(inode).text, mode, AT_EACCESS) == 0 ? 0 : errno;
}

/* Applies the export policy to PIPE_OPEN, and fills in `fifo` and `permitted`. Returns 0 or an errno value. */
static int check_open(struct filesystem *fs, struct inode *inode, struct pipe_request *checked)
{
	if (inode == NULL || !S_ISFIFO(inode->cached_attributes.stx_mode))
		return ESTALE;
	int error = fs->server->policy.is_suspended ? EACCES : open_inode(fs, inode);
	for (uint32_t end = PIPE_READS; end <= PIPE_WRITES && error == 0; end <<= 1) {
		fs->refusal.action = NULL;
		int refusal = check_end(fs, inode, end);
		checked->permitted |= refusal == 0 ? end : 0;
		error = checked->message.value & end ? refusal : 0;
	}
	if (error == 0 && (checked->fifo = fcntl(inode->descriptor, F_DUPFD_CLOEXEC, 0)) < 0)
		return errno;
	return error;
}

/* The request's own command is merely the first that has used the relay. */
static void refuse_open(struct filesystem *fs, struct request request, int error)
{
	const struct pipe_message *message = request.in;
	request.command = acquire_command(fs->server, message->command & ~DAEMON_BIT);
	if ((error == EACCES || error == EROFS) && !stop_refused_recipe(fs, &request, error))
		report_refusal(fs, request.command);
	release_command(request.command);
	send_pipe_opened(fs->server, *message, error);
}

int do_pipe(struct filesystem *fs, struct request *request)
{
	const struct pipe_message *message = request->in;
	if (!are_valid_records(request->payload, request->payload_length))
		return EINVAL;
	if (message->type == PIPE_REFERENCE) {
		if (request->inode != NULL)
			request->inode->nlookup += 1;
		return NO_RESPONSE;
	}
	struct pipe_request checked = {request->header->nodeid, -1, 0, request->payload_length, *message};
	int error = message->type == PIPE_OPEN ? check_open(fs, request->inode, &checked) : 0;
	if (error == 0 && post_pipe_request(fs->server, &checked, request->payload))
		return NO_RESPONSE;
	close_descriptor(&checked.fifo);
	if (message->type == PIPE_OPEN)
		refuse_open(fs, *request, error != 0 ? error : ENFILE);
	else if (message->type == PIPE_CLOSE)
		send_pipe_event(&(struct local_pipe){.server = fs->server, .id = message->relay}, PIPE_CLOSED,
		                0);
	return NO_RESPONSE;
}
