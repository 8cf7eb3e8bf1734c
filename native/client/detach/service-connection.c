/* The connection to the job service. */
#include "service-connection.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/start-agent.h"
#include "descriptors.h"
#include "installation.h"
#include "memory.h"
#include "options/option-values.h"

enum { STORE_NAME_BYTES_MAX = 32, SERVICE_FILES_MIN = 128 };

static int job_directory;
static char *job_directory_path;

int open_job_directory(enum missing_directory_action if_missing)
{
	struct private_directory directory;
	char name[STORE_NAME_BYTES_MAX + 8] = "jobs";
	const char *store = getenv_nonempty("DSH_JOB_STORE");
	if (store != NULL && (strlen(store) > STORE_NAME_BYTES_MAX || strchr(store, '/') != NULL))
		usage_error("DSH_JOB_STORE=%s: expected a short name, not a path", store);
	if (store != NULL)
		snprintf(name, sizeof name, "jobs-%s", store);
	job_directory = open_private_directory(&directory, PRIVATE_PERSISTENT, name, if_missing);
	if (job_directory < 0)
		usage_error("%s", directory.problem);
	job_directory_path = copy_bytes(directory.path, strlen(directory.path) + 1);
	return job_directory;
}

bool is_job_directory_in_place(void)
{
	struct stat opened, named;
	return fstat(job_directory, &opened) == 0 && stat(job_directory_path, &named) == 0 &&
	       opened.st_dev == named.st_dev && opened.st_ino == named.st_ino;
}

/*
 * Locks the job directory and executes the job service. The lock on the directory admits only one service,
 * and also keeps systemd-tmpfiles out.
 */
_Noreturn static void exec_service(int errors)
{
	int retained[] = {STDERR_FILENO};
	dup2(errors, STDERR_FILENO);
	if (fchdir(job_directory) < 0)
		_exit(1);
	close_descriptors_except(retained, 1);
	open_missing_standard_descriptors();
	if (flock(open(".", O_RDONLY), LOCK_EX | LOCK_NB) == 0) {
		detach_from_caller();
		exec_script("job-service.cjs", (char *[]){NULL});
	}
	_exit(1);
}

bool start_job_service(struct outcome *outcome)
{
	int errors[2];
	char *text = NULL;
	struct rlimit files;
	if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_max < SERVICE_FILES_MIN) {
		outcome_not_started(outcome, "the job service needs ulimit -n %d or more", SERVICE_FILES_MIN);
		return false;
	}
	if (pipe2(errors, O_CLOEXEC) < 0) {
		outcome_not_started(outcome, "cannot start the job service: %s", strerror(errno));
		return false;
	}
	pid_t intermediate = fork();
	if (intermediate == 0) {
		if (fork() == 0)
			exec_service(errors[1]);
		_exit(0);
	}
	close(errors[1]);
	if (intermediate > 0)
		waitpid(intermediate, NULL, 0);
	/* The service writes a NUL as soon as it listens. Warnings of Node.js or ld.so may precede it. */
	FILE *stream = fdopen(errors[0], "r");
	bool has_failed = getdelim(&text, &(size_t){0}, '\0', stream) > 0 && feof(stream);
	fclose(stream);
	if (has_failed)
		outcome_not_started(outcome, "the job service did not start: %s", find_error_line(text));
	free(text);
	return !has_failed;
}

bool connect_to_job_service(struct link *service)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/self/fd/%d/" JOB_FRAME_SOCKET, job_directory);
	service->input = service->output = connect_unix_socket(path, SOCK_STREAM);
	return service->input >= 0;
}

void disconnect_from_job_service(struct link *service)
{
	close_descriptor(&service->input);
	buffer_free(&service->received);
	buffer_free(&service->queued);
	service->output = -1;
}

void send_to_job_service(struct link *service, uint8_t type, const struct buffer *fields)
{
	link_send(service, CLIENT_JOB, type, buffer_front(fields), buffer_length(fields));
	link_flush(service);
}

bool read_response(struct link *service, struct job_response *response)
{
	struct frame frame;
	enum frame_read_result result;
	while ((result = link_peek_frame(service, &frame)) != FRAME_COMPLETE)
		if (result == FRAME_INVALID || link_receive(service, NULL) != LINK_OPEN)
			return false;
	struct field_reader reader;
	*response = (struct job_response){0};
	if (frame.type != FRAME_JOB_RESPONSE ||
	    !field_reader_init(&reader, frame.payload, frame.length, &response->arena))
		return false;
	read_job_response_fields(&reader, response);
	link_consume_frame(service, &frame);
	return true;
}
