/* Connects the layers of the remote filesystem, mounts it, and runs its event loop. */
#include "mount.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/broker.h"
#include "clock.h"
#include "command-registry.h"
#include "descriptors.h"
#include "kernel-requests.h"
#include "node/namespace/mount-advice.h"
#include "node/namespace/mount-namespace.h"
#include "node/writes/written-blocks.h"
#include "passthrough.h"
#include "responses.h"
#include "server-messages.h"
#include "wire/cache-limit.h"

/* Gives each part the lower ones that it uses, and opens the node's own files before the namespace hides them. */
static void init_layers(struct remote_fs *fs, bool is_for_recipes)
{
	struct wire *wire = &fs->server.wire;
	*fs = (struct remote_fs){
		.connections = {.dev = open("/dev", O_PATH | O_DIRECTORY | O_CLOEXEC),
	                        .is_for_recipes = is_for_recipes},
		.submounts = {.connections = &fs->connections},
		.server.wire = {.input = STDIN_FILENO, .output = STDOUT_FILENO},
		.commands = {.proc = open("/proc", O_PATH | O_DIRECTORY | O_CLOEXEC)},
		.pending = {.commands = &fs->commands},
		.waits = {.server = &fs->server},
		.directories = {.connections = &fs->connections,
	                        .server = &fs->server,
	                        .commands = &fs->commands,
	                        .inodes = &fs->inodes},
		.manifests = {.server = &fs->server, .inodes = &fs->inodes, .disk_cache = &fs->disk_cache},
		.open_files = {.connections = &fs->connections},
		.twins = {.connections = &fs->connections},
		.written = {.wire = wire,
	                    .pending = &fs->pending,
	                    .inodes = &fs->inodes,
	                    .disk_cache = &fs->disk_cache},
		.replayer = {.connections = &fs->connections, .server = &fs->server},
		.program_searcher = {.connections = &fs->connections,
	                             .commands = &fs->commands,
	                             .wire = wire},
	};
	wire->deferred = (struct fair_queue){.on_commit = commit_deferred_request, .sender = fs};
	/* The default would split each batch into several packets, even on a fast link. */
	if (is_for_recipes)
		wire->quantum.bytes = BATCH_BYTES_MAX;
	fs->manifests.blocks_max = BLOCKS_PER_CACHED_NAME * read_cached_names_max();
	disk_cache_open(&fs->disk_cache);
	copy_store_open(&fs->twins.store, fs->disk_cache.space.directory);
	copy_store_open(&fs->written.store, fs->disk_cache.space.directory);
}

/* Starts the child processes, then the threads, then the connections for `/`. Returns false and sets errno on failure. */
static bool start_in_hidden_root(struct remote_fs *fs)
{
	int proc = fs->commands.proc;
	fs->commands.registry = open(COMMAND_REGISTRY_NAME, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fs->commands.registry < 0 || ftruncate(fs->commands.registry, sizeof *fs->write_sequences) < 0)
		return false;
	fs->write_sequences = map_write_sequences(fs->commands.registry);
	if (fs->write_sequences == NULL || !broker_start(proc, fs->write_sequences, &fs->broker_lifeline) ||
	    !watchdog_start() || !output_flushes_open(&fs->flushes))
		return false;
	fs->task_completions = open_task_completions();
	return fs->task_completions >= 0 && start_mounters(&fs->submounts.mounters, proc) &&
	       task_queue_start(&fs->program_searcher.queue, proc) &&
	       task_queue_start(&fs->replayer.queue, -1) && open_connection(&fs->connections, 0, 0) != NULL &&
	       open_connection(&fs->connections, 0, SYSTEM_MOUNT_BIT) != NULL;
}

/*
 * Creates the namespaces, starts the threads and connections, and greets the file server. Returns false after
 * printing an error.
 */
static bool start_session(struct remote_fs *fs, struct caller_ids caller)
{
	struct hello hello = {.version = FILES_VERSION, .pid = (uint32_t)getpid()};
	const char *obstacle = predict_mount_obstacle(caller);
	const char *failed_step = namespace_create(caller, &hello.mapped_id_count);
	if (failed_step != NULL || !start_in_hidden_root(fs)) {
		report_mount_failure(failed_step != NULL ? failed_step : "mount", obstacle);
		return false;
	}
	set_nonblocking(STDIN_FILENO);
	set_nonblocking(STDOUT_FILENO);
	wire_send(&fs->server.wire, MESSAGE_HELLO, &hello, sizeof hello, NULL, 0);
	/* The pivot to the caller's `/` makes FUSE requests, so it must run beside the event loop. */
	queue_control_command(fs, 0, "");
	return true;
}

static bool poll_once(struct remote_fs *fs)
{
	enum { FROM_SERVER, TO_SERVER, TASKS, BROKER, FLUSHES, FIRST_CONNECTION };
	struct wire *wire = &fs->server.wire;
	int wait_ms = min_timeout_ms(abandon_due_requests(fs), expire_buffers(&fs->manifests));
	wait_ms = min_timeout_ms(wait_ms, save_written_files(&fs->written));
	wait_ms = min_timeout_ms(wait_ms, fs->held_requests != NULL ? KILL_CHECK_MS : -1);
	int batch_ms = update_batch(&fs->batch, wire);
	wait_ms = min_timeout_ms(wait_ms, batch_ms);
	bool has_output = batch_ms < 0 && buffer_length(&wire->queued) > 0;
	struct pollfd watched[FIRST_CONNECTION + CONNECTIONS_MAX] = {
		[FROM_SERVER] = {.fd = wire->input, .events = POLLIN},
		[TO_SERVER] = {.fd = has_output ? wire->output : -1, .events = POLLOUT},
		[TASKS] = {.fd = fs->task_completions, .events = POLLIN},
		[BROKER] = {.fd = fs->broker_lifeline, .events = POLLIN},
		[FLUSHES] = {.fd = fs->flushes.epoll, .events = POLLIN},
	};
	size_t count = fs->connections.count;
	for (size_t i = 0; i < count; i += 1)
		watched[FIRST_CONNECTION + i] =
			(struct pollfd){.fd = fs->connections.all[i]->device, .events = POLLIN};
	if (poll(watched, FIRST_CONNECTION + count, wait_ms) < 0)
		return errno == EINTR;
	/* Without the broker, new commands would lock directories on this node only. */
	if (watched[BROKER].revents)
		return false;
	if (watched[FROM_SERVER].revents &&
	    !(wire_fill(wire) && wire_dispatch(wire, handle_server_message, fs)))
		return false;
	for (size_t i = 0; i < count; i += 1)
		if (watched[FIRST_CONNECTION + i].revents &&
		    !handle_kernel_requests(fs, fs->connections.all[i]))
			return false;
	if (watched[TASKS].revents)
		complete_task(0);
	if (watched[FLUSHES].revents)
		receive_flush_results(&fs->flushes);
	dispatch_held_requests(fs);
	return update_batch(&fs->batch, wire) >= 0 || wire_flush(wire);
}

int run_mount(struct caller_ids caller, bool is_for_recipes)
{
	/* Other threads use this until the process is gone, even if this function returns. */
	static struct remote_fs fs;
	umask(022);
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	/* A core dump would be written to the filesystem that this process itself serves. */
	setrlimit(RLIMIT_CORE, &(struct rlimit){0});
	/* Each command takes a descriptor here, and its connections and waiting calls take some in the broker. */
	raise_file_limit();
	init_layers(&fs, is_for_recipes);
	if (!start_session(&fs, caller))
		return 1;
	while (poll_once(&fs))
		continue;
	save_before_exit(&fs.written);
	disk_cache_flush(&fs.disk_cache);
	/*
	 * Exit without joining the other threads, which may be blocked. Exiting unblocks them, and also
	 * every process that is waiting for a forwarded file (watchdog.c).
	 */
	_exit(0);
}
