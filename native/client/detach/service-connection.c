/* The connection to the job service. */
#include "service-connection.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/start-agent.h"
#include "buffer.h"
#include "descriptors.h"
#include "installation.h"
#include "options/option-values.h"

enum { STORE_NAME_BYTES_MAX = 32, READ_BYTES = 65536, SERVICE_FILES_MIN = 128 };

static int job_directory;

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
	return job_directory;
}

/* The lock on the directory admits only one service, and also keeps systemd-tmpfiles out. */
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
		exec_script("job-service.js", (char *[]){NULL});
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

FILE *connect_to_job_service(void)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/service.sock", job_directory);
	int descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (connect(descriptor, (struct sockaddr *)&address, sizeof address) == 0)
		return fdopen(descriptor, "w");
	close_descriptor(&descriptor);
	return NULL;
}

void put_json_field(FILE *service, const char *name, const char *text)
{
	if (text == NULL)
		return;
	fprintf(service, "\"%s\":\"", name);
	for (const unsigned char *at = (const unsigned char *)text; *at != '\0'; at += 1)
		fprintf(service, *at < ' ' || *at == '"' || *at == '\\' ? "\\u%04x" : "%c", *at);
	fputs("\",", service);
}

char *read_response(FILE *service, int *status)
{
	struct buffer line = {0};
	int body_offset = 0;
	do {
		ssize_t length = read(fileno(service), buffer_reserve(&line, READ_BYTES), READ_BYTES);
		if (length <= 0) {
			buffer_free(&line);
			return NULL;
		}
		buffer_commit(&line, (size_t)length);
	} while (line.bytes[line.end - 1] != '\n');
	char *text = (char *)line.bytes;
	text[line.end - 1] = '\0';
	return sscanf(text, "%*s %d %n", status, &body_offset) == 1 ? text + body_offset : NULL;
}
