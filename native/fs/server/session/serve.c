/*
 * The event loop of `dsh-files serve`, which starts `dsh-files mount` on the remote node, and passes its
 * requests to the workers. This thread never waits for a disk, so a slow disk delays only its own requests.
 */
#include "serve.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <unistd.h>

#include "clock.h"
#include "control.h"
#include "descriptors.h"
#include "diagnostic.h"
#include "journal-report.h"
#include "route.h"
#include "server/access/path-access.h"
#include "server/access/pid-names.h"
#include "server/access/policy-control.h"
#include "server/access/temporary-directories.h"
#include "server/cache/event-log.h"
#include "server/cache/event-queue.h"
#include "server/cache/watch-budget.h"
#include "server/cache/watches.h"
#include "server/coherence/inotify-reader.h"
#include "server/coherence/lock-response.h"
#include "server/coherence/program-changes.h"
#include "server/coherence/stand-in.h"
#include "server/commands/commands.h"
#include "server/inodes/file-status.h"
#include "server/protocol/id-map.h"
#include "server/runtime/bound-sockets.h"
#include "server/runtime/mailbox.h"
#include "server/runtime/output.h"
#include "server/runtime/remote-shell.h"
#include "server/runtime/sandbox.h"
#include "server/state/failed-writes.h"
#include "server/tree/descriptor-cache.h"
#include "server/tree/mount-points.h"
#include "server/tree/mounts.h"
#include "worker.h"

enum {
	/*
	 * The size of the workers' queues at which no more requests are read. The remote node limits its unconfirmed
	 * writes to far less (node/writes/write-behind.c), so only a faulty node gets here.
	 */
	BACKLOG_BYTES_MAX = 512 * 1024 * 1024,
	/*
	 * How long inotify events are batched, because local programs change many files at once and each change would
	 * otherwise wake the file server. Workers read pending events before each request anyway.
	 */
	EVENT_BATCH_MS = 2,
	PERIODIC_WORK_MS = 1000,
	/*
	 * The interval of periodic work while no process uses the mount. The only work is then to give up watches and
	 * deleted files.
	 */
	IDLE_PERIODIC_WORK_MS = 5 * 1000,
	/* How long the mount is unused before its thousands of descriptors are closed. */
	IDLE_DESCRIPTORS_MS = 10 * 1000,
	/* How long the exit may wait for fences. */
	EXIT_TIMEOUT_MS = 1000,
};

/* The initializer for locks that are held only briefly, so that spinning is cheaper than sleeping. */
#ifdef __GLIBC__
#define BRIEF_LOCK PTHREAD_ADAPTIVE_MUTEX_INITIALIZER_NP
#else
#define BRIEF_LOCK PTHREAD_MUTEX_INITIALIZER
#endif

/* The state that all threads share. It is static, because workers use it until the process has exited. */
static struct server shared_state = {
	.lock = BRIEF_LOCK,
	.create_filesystem = create_filesystem,
	.ids = &(struct id_map){0},
	.output = &(struct output){.lock = BRIEF_LOCK, .can_send = PTHREAD_COND_INITIALIZER},
	.commands = &(struct command_table){.lock = BRIEF_LOCK},
	.inotify = &(struct inotify_instance){0},
	.watch_budget = &(struct watch_budget){0},
	.mounts = &(struct mounts){0},
	.mount_points = &(struct mount_points){.is_watching = false},
	.descriptor_limits = &(struct descriptor_limits){0},
	.policy = &(struct export_policy){.lock = PTHREAD_MUTEX_INITIALIZER},
	.pid_names = &(struct pid_names){.lock = PTHREAD_MUTEX_INITIALIZER},
	.failed_writes = &(struct failed_writes){.lock = BRIEF_LOCK},
};

static struct watch_group watch_group = {.lock = BRIEF_LOCK};

/* The state of the event loop. */
struct session {
	struct server *server;
	struct control control;
	bool has_hello;
	/* A descriptor for mountinfo, on which poll(2) reports mounts and unmounts. */
	int mountinfo;
	/* An epoll(7) instance that reports each ring of the watch group's bell, or -1. */
	int bell_listener;
	int64_t next_periodic_work_ms;
	/* When the descriptors are closed if the mount stays unused. */
	int64_t idle_deadline_ms;
	/* False while this server is giving up watches. */
	bool is_balanced;
	int64_t next_event_batch_ms;
	int64_t barrier_deadline_ms;
};

static bool on_hello(struct session *session, const struct hello *hello, size_t length)
{
	if (session->has_hello)
		return false;
	if (length != sizeof *hello || hello->version != FILES_VERSION) {
		print_diagnostic("the remote node runs a different version of dsh; run dshctl up");
		return false;
	}
	session->has_hello = true;
	id_map_init(session->server->ids, hello->mapped_id_count);
	session->control.remote_pid = hello->pid;
	return true;
}

static bool on_message(void *receiver, const struct message *message, const void *body)
{
	struct session *session = receiver;
	switch (message->type) {
	case MESSAGE_HELLO:
		return on_hello(session, body, message->length);
	case MESSAGE_REQUEST:
		return session->has_hello && route_request(session->server, ++session->control.request_count,
		                                           body, message->length);
	case MESSAGE_PREFETCH_OPENED:
		if (message->length != sizeof(struct opened_file))
			return false;
		route_prefetch_hit(session->server, body);
		return true;
	case MESSAGE_WAITS:
		if (message->length != sizeof(struct command_waits))
			return false;
		report_traffic(session->server->commands, body);
		return true;
	case MESSAGE_PROGRAM_KILLED:
		return on_program_killed(session->server, body, message->length);
	case MESSAGE_CONTROL_RESULT:
		return message->length == sizeof(struct control_result) &&
		       on_control_result(&session->control, body);
	default:
		return false;
	}
}

static void close_descriptors_if_idle(struct session *session)
{
	if (!session->server->is_suspended) {
		session->idle_deadline_ms = now_ms() + IDLE_DESCRIPTORS_MS;
	} else if (now_ms() >= session->idle_deadline_ms) {
		empty_descriptor_caches(session->server);
		session->idle_deadline_ms = NEVER;
	}
}

static void run_periodic_work_if_due(struct session *session)
{
	if (now_ms() < session->next_periodic_work_ms)
		return;
	/* Deleted files hold disk space until this is done, and a recipe may be polling a cached name. */
	distribute_events(session->server);
	session->is_balanced = balance_watches(session->server);
	retry_worker_starts(session->server);
	report_blocked_workers(session->server);
	session->next_periodic_work_ms = now_ms() + PERIODIC_WORK_MS;
}

/* Completes the control commands and the lock grants whose local changes the workers have handled. */
static void complete_waits(struct session *session)
{
	session->barrier_deadline_ms = complete_barriers(&session->control);
	if (!send_due_lock_responses(session->server) && !session->server->has_barriers)
		return;
	int64_t check_ms = start_stand_ins(session->server);
	session->barrier_deadline_ms = MIN(session->barrier_deadline_ms, check_ms);
}

/*
 * Returns true if a local change should wake this server. Each node has its own, so in a build, every write would
 * wake them all. Coherence does not depend on it, because barriers and requests read the events first.
 */
static bool wakes_for_events(const struct server *server)
{
	return !server->is_suspended && !server->is_for_recipes;
}

static bool poll_once(struct session *session)
{
	enum { FROM_AGENT, FROM_NODE, TO_NODE, INOTIFY, BELL, MOUNT_TABLE, WAKEUP, COUNT };
	struct server *server = session->server;
	struct wire *wire = &server->output->wire;
	int batch_ms = wakes_for_events(server) ? ms_until(session->next_event_batch_ms) : -1;
	struct pollfd watched[COUNT] = {
		[FROM_AGENT] = {.fd = STDIN_FILENO, .events = POLLIN},
		[FROM_NODE] = {.fd = server->backlog_bytes < BACKLOG_BYTES_MAX ? wire->input : -1,
	                       .events = POLLIN},
		[TO_NODE] = {.fd = has_queued_messages(server->output) ? wire->output : -1,
	                     .events = POLLOUT},
		[INOTIFY] = {.fd = batch_ms == 0 ? watch_group.inotify : -1, .events = POLLIN},
		[BELL] = {.fd = batch_ms == 0 ? session->bell_listener : -1, .events = POLLIN},
		[MOUNT_TABLE] = {.fd = session->mountinfo, .events = POLLPRI},
		[WAKEUP] = {.fd = server->wakeup, .events = POLLIN},
	};
	int idle_delay_ms =
		server->is_suspended && session->is_balanced ? IDLE_PERIODIC_WORK_MS - PERIODIC_WORK_MS : 0;
	int wait_ms = min_timeout_ms(ms_until(session->next_periodic_work_ms + idle_delay_ms),
	                             ms_until(session->barrier_deadline_ms));
	if (poll(watched, COUNT, min_timeout_ms(wait_ms, batch_ms == 0 ? -1 : batch_ms)) < 0)
		return errno == EINTR;
	if (watched[WAKEUP].revents)
		eventfd_read(server->wakeup, &(eventfd_t){0});
	if (watched[BELL].revents)
		epoll_pwait(session->bell_listener, &(struct epoll_event){0}, 1, 0, NULL);
	bool has_events = watched[INOTIFY].revents || watched[BELL].revents;
	/* An earlier IN_UNMOUNT must not retire a disk that has been mounted again. */
	if (has_events || watched[MOUNT_TABLE].revents)
		distribute_events(server);
	if (watched[MOUNT_TABLE].revents)
		read_mount_table(server);
	/* A request often causes events, which its worker reads at once. */
	if (has_events || (watched[FROM_NODE].revents && batch_ms == 0))
		session->next_event_batch_ms = now_ms() + EVENT_BATCH_MS;
	if ((watched[FROM_NODE].revents && !(wire_fill(wire) && wire_dispatch(wire, on_message, session))) ||
	    (watched[FROM_AGENT].revents && !read_control_commands(&session->control)))
		return false;
	complete_waits(session);
	run_periodic_work_if_due(session);
	close_descriptors_if_idle(session);
	return flush_messages(server->output);
}

/* Returns an epoll(7) instance for the bell. Nobody reads the bell, so only an edge-triggered wait tells one ring from the next. */
static int listen_to_bell(int bell)
{
	int listener = bell < 0 ? -1 : epoll_create1(EPOLL_CLOEXEC);
	epoll_ctl(listener, EPOLL_CTL_ADD, bell, &(struct epoll_event){.events = EPOLLIN | EPOLLET});
	return listener;
}

/* Sets up the state that all threads share. Returns 0 or an errno value. */
static int init_server(struct server *server, int shell_socket, const char *home)
{
	set_nonblocking(shell_socket);
	server->output->wire = (struct wire){.input = shell_socket, .output = shell_socket};
	server->descriptor_limits->count_max = raise_descriptor_limit();
	server->wakeup = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (server->wakeup < 0)
		return errno;
	begin_command(server->commands, 0, 0, false);
	init_watch_budget(server->watch_budget, &watch_group);
	server->inotify->log_position = get_log_end(&watch_group);
	balance_watches(server);
	init_pid_names(server->pid_names);
	resolve_temporary_directories();
	change_rule(server, RULE_WORKING, home, true);
	stat_file(AT_FDCWD, home, &server->descriptor_limits->home_status);
	read_mount_table(server);
	add_default_mount_points(server);
	return add_root_mount(server);
}

/* Fences all running commands and waits briefly, so that the agent learns their open files and journals before this process exits. */
static void fence_all_commands(struct server *server)
{
	int64_t deadline_ms = now_ms() + EXIT_TIMEOUT_MS;
	struct pollfd wakeup = {.fd = server->wakeup, .events = POLLIN};
	/* Only the main thread changes the table of commands. */
	MAP_FOR_EACH (struct command, each, &server->commands->by_id)
		if (each->is_running)
			fence_command(server, each, false);
	MAP_FOR_EACH (struct command, each, &server->commands->by_id)
		while (each->is_running && !is_fence_complete(each) &&
		       poll(&wakeup, 1, ms_until(deadline_ms)) > 0)
			eventfd_read(server->wakeup, &(eventfd_t){0});
	MAP_FOR_EACH (struct command, each, &server->commands->by_id)
		if (is_fence_complete(each))
			report_journal(server, each);
}

int run_server(char *const argv[], bool is_for_recipes)
{
	struct session session = {
		.server = &shared_state, .control.server = &shared_state, .barrier_deadline_ms = NEVER};
	signal(SIGPIPE, SIG_IGN);
	session.server->is_for_recipes = is_for_recipes;
	bound_sockets_init();
	int error = join_watch_group(&watch_group);
	session.bell_listener = listen_to_bell(watch_group.bell);
	session.mountinfo = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
	int shell_socket = start_remote_shell(argv + 1);
	umask(0);
	/* Let the kernel reap children. */
	signal(SIGCHLD, SIG_IGN);
	/* The kernel signals an open that meets a lease (other-writers.c). */
	signal(SIGIO, SIG_IGN);
	/* A write beyond RLIMIT_FSIZE must fail only its own command. */
	signal(SIGXFSZ, SIG_IGN);
	if (error == 0)
		error = shell_socket < 0 ? errno : init_server(session.server, shell_socket, argv[0]);
	if (error != 0) {
		print_diagnostic("cannot serve files: %s", strerror(error));
		return 1;
	}
	enter_sandbox();
	while (poll_once(&session))
		continue;
	fence_all_commands(session.server);
	leave_watch_group(session.server);
	/* Skip other cleanup, because the kernel frees everything faster. */
	_exit(0);
}
