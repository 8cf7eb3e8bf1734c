/* Tells the remote filesystem when the client has written a job's output, which the client's credit shows. */
#include "output-order.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>

#include "command-registry.h"
#include "descriptors.h"
#include "job.h"
#include "launch/join-namespace.h"

static bool connect_to_filesystem(struct job *job, const struct command *command)
{
	char path[64];
	uint32_t id = command->command_id;
	snprintf(path, sizeof path, "/proc/%ju/cwd/" COMMAND_REGISTRY_NAME,
	         (uintmax_t)command->namespace_pid);
	int registry = open(path, O_RDWR | O_CLOEXEC);
	job->write_barrier =
		(struct write_barrier){registry < 0 ? NULL : map_write_sequences(registry), id, 0};
	close_descriptor(&registry);
	if (job->write_barrier.sequences == NULL)
		return false;
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		job->outputs[stream].write_barrier = job->write_barrier;
	if (job->flush.streams == 0)
		return true;
	snprintf(path, sizeof path, "/proc/%ju/cwd/" FLUSH_SOCKET_NAME, (uintmax_t)command->namespace_pid);
	job->flush.socket = connect_unix_socket(path, SOCK_STREAM | SOCK_NONBLOCK);
	return job->flush.socket >= 0 && send(job->flush.socket, &id, sizeof id, MSG_NOSIGNAL) > 0;
}

bool output_order_open(struct job *job, const struct command *command)
{
	job->flush = (struct output_flush){.socket = -1, .watch_index = -1, .streams = command->redirected};
	/* If the remote filesystem is gone, the supervisor reports that. */
	return command->namespace_pid == 0 || connect_to_filesystem(job, command) ||
	       !is_remote_filesystem_alive(command);
}

static bool is_flushed(struct job *job)
{
	bool is_complete = true;
	for (int stream = 0; stream < STREAM_COUNT; stream += 1) {
		const struct source *output = &job->outputs[stream];
		uint64_t *target_bytes = &job->flush.target_bytes[stream];
		/* The target was only an upper bound if the source has run dry before reaching it. */
		if (output->sent_bytes < *target_bytes &&
		    poll(&(struct pollfd){output->descriptor, POLLIN, 0}, 1, 0) == 0)
			*target_bytes = output->sent_bytes;
		uint64_t written_bytes = output->sent_bytes + output->credit_bytes - STREAM_WINDOW_BYTES;
		is_complete &= written_bytes >= *target_bytes;
	}
	return is_complete;
}

void output_order_watch(struct job *job, struct watch_list *list)
{
	struct output_flush *flush = &job->flush;
	if (flush->is_pending && (flush->has_failed || is_flushed(job))) {
		send(flush->socket, &(uint32_t){flush->has_failed}, sizeof(uint32_t), MSG_NOSIGNAL);
		flush->is_pending = false;
	}
	flush->watch_index =
		flush->socket >= 0 && !flush->is_pending ? watch_add(list, flush->socket, POLLIN) : -1;
}

void output_order_handle_events(struct job *job, const struct watch_list *list)
{
	struct output_flush *flush = &job->flush;
	if (!watch_is_ready(list, flush->watch_index))
		return;
	flush->is_pending = recv(flush->socket, &(char){0}, 1, 0) > 0;
	if (!flush->is_pending)
		close_descriptor(&flush->socket);
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		if (flush->streams >> stream & 1)
			flush->target_bytes[stream] = job->outputs[stream].sent_bytes +
			                              source_count_buffered(&job->outputs[stream]);
}

void output_order_close(struct job *job)
{
	close_descriptor(&job->flush.socket);
	if (job->write_barrier.sequences != NULL)
		munmap(job->write_barrier.sequences, sizeof(struct write_sequences));
}
