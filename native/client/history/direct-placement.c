/* A minimal client of dshd's control protocol, which src/core/wire/control.ts specifies. */
#include "direct-placement.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include "descriptors.h"
#include "private-directory.h"

enum {
	/* For a longer command, the agent's start does not matter. */
	RUN_MS_MAX = 1000,
	TIMEOUT_SECONDS = 3,
	/* Enough for the start of a command line, which is all that dshd shows. */
	LABEL_BYTES = 256,
	LINE_BYTES = 2048,
};

bool may_place_directly(const struct options *options, const struct history *history)
{
	const struct history_entry *entry = &history->entry;
	bool is_short = !history->is_build && entry->state == HISTORY_MEASURED && entry->run_ms < RUN_MS_MAX;
	return is_short && options->allowed_nodes.count == 0 && options->excluded_nodes.count == 0 &&
	       options->cpus == 1 && !options->has_dedicated_cpus && options->memory_bytes == 0 &&
	       options->memory_limit == 0 && options->verbosity == 0 && getenv_nonempty("DSH_SHOW") == NULL;
}

static int connect_to(const char *directory, const char *name)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct timeval timeout = {.tv_sec = TIMEOUT_SECONDS};
	int length = snprintf(address.sun_path, sizeof address.sun_path, "%s%s", directory, name);
	int descriptor = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
	setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
	if (length >= (int)sizeof address.sun_path ||
	    connect(descriptor, (struct sockaddr *)&address, sizeof address) < 0)
		close_descriptor(&descriptor);
	return descriptor;
}

/* Mirrors daemonSocketPaths in src/system/control-client.ts. */
static int connect_to_daemon(void)
{
	struct private_directory own;
	const char *configured_path = getenv_nonempty("DSH_SOCKET");
	if (configured_path != NULL)
		return connect_to(configured_path, "");
	int directory = open_private_directory(&own, PRIVATE_TEMPORARY, NULL, PRIVATE_MUST_EXIST);
	int descriptor = directory >= 0 ? connect_to(own.path, "/dshd.sock") : -1;
	close_descriptor(&directory);
	return descriptor >= 0 ? descriptor : connect_to("/run/dsh", "/dshd.sock");
}

/* Joins the words into the content of a JSON string, and truncates it if necessary. */
static const char *format_label(char label[LABEL_BYTES], char *const words[])
{
	size_t length = 0;
	for (size_t i = 0; words[i] != NULL && length + 3 < LABEL_BYTES; i += 1) {
		if (i > 0)
			label[length++] = ' ';
		for (const char *at = words[i]; *at != '\0' && length + 3 < LABEL_BYTES; at += 1) {
			if (*at == '"' || *at == '\\')
				label[length++] = '\\';
			label[length++] = (unsigned char)*at < ' ' ? ' ' : *at;
		}
	}
	label[length] = '\0';
	return label;
}

__attribute__((format(printf, 2, 3))) static bool send_line(int socket, const char *format, ...)
{
	char line[LINE_BYTES];
	va_list arguments;
	va_start(arguments, format);
	int length = vsnprintf(line, sizeof line, format, arguments);
	va_end(arguments);
	return length < LINE_BYTES && send(socket, line, (size_t)length, MSG_NOSIGNAL) == length;
}

/* Without an agent, all nodes are cold, so the command's file operations cannot change the decision. */
static bool send_request(int socket, const struct options *options, const struct history_entry *entry)
{
	char user[LABEL_BYTES], command[LABEL_BYTES];
	return send_line(socket,
	                 "{\"op\":\"place\",\"id\":1,\"warmNodes\":[],"
	                 "\"constraints\":{\"only\":[],\"exclude\":[],\"cpus\":1,\"memoryBytes\":0},"
	                 "\"label\":{\"user\":\"%s\",\"command\":\"%s\",\"clientPid\":%d},"
	                 "\"profile\":{\"isBuild\":false,\"mustBeLocal\":true,\"cachedNodes\":[],"
	                 "\"pastRuns\":{\"runMs\":%u,\"cpuMs\":%u,\"firstTrips\":0,\"repeatTrips\":0}}}\n",
	                 format_label(user, (char *[]){getenv("USER"), NULL}),
	                 format_label(command, options->command), getpid(), entry->run_ms, entry->cpu_ms);
}

static bool receive_local_job(int socket, unsigned long *job)
{
	static const char job_key[] = "\"job\":";
	char line[LINE_BYTES];
	ssize_t length = recv(socket, line, sizeof line - 1, 0);
	line[length > 0 ? length : 0] = '\0';
	const char *field = strstr(line, job_key);
	if (field == NULL || strstr(line, "\"isLocal\":true") == NULL)
		return false;
	*job = strtoul(field + strlen(job_key), NULL, 10);
	return *job != 0;
}

int place_directly(const struct options *options, const struct history *history, unsigned long *job)
{
	int socket = connect_to_daemon();
	if (socket >= 0 && send_request(socket, options, &history->entry) && receive_local_job(socket, job))
		send_line(socket, "{\"op\":\"started\",\"job\":%lu}\n", *job);
	else
		close_descriptor(&socket);
	return socket;
}

void finish_direct_job(int socket, unsigned long job, const struct outcome *outcome)
{
	char text[32];
	snprintf(text, sizeof text, outcome->kind == OUTCOME_SIGNALED ? "signal %d" : "%d", outcome->value);
	send_line(socket, "{\"op\":\"finished\",\"job\":%lu,\"outcome\":\"%s\"}\n", job,
	          outcome->kind == OUTCOME_TIMED_OUT     ? "timed out"
	          : outcome->kind == OUTCOME_NOT_STARTED ? "not started"
	                                                 : text);
}
