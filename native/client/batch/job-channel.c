/* Moves lines between the job service and its clients. Only their keys are read here. */
#include "job-channel.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "diagnostic.h"
#include "memory.h"

#define OWN_KEY "runner"
#define KEY_FIELD "\"key\":\""

enum { READ_BYTES = 64 * 1024 };

/* Reads once into a buffer. Returns false at the end of the input. */
static bool read_more(int descriptor, struct buffer *buffer)
{
	ssize_t length = read(descriptor, buffer_reserve(buffer, READ_BYTES), READ_BYTES);
	if (length > 0)
		buffer_commit(buffer, (size_t)length);
	return length > 0 || (length < 0 && (errno == EAGAIN || errno == EINTR));
}

/* Returns the length of the first line with its newline, or 0 if it is incomplete. */
static size_t measure_line(const struct buffer *buffer)
{
	size_t length = buffer_length(buffer);
	const uint8_t *end = length > 0 ? memchr(buffer_front(buffer), '\n', length) : NULL;
	return end == NULL ? 0 : (size_t)(end - buffer_front(buffer)) + 1;
}

/* Sends a buffer's first line to the service. A failure is ignored, because the job ends if its client is gone. */
static void send_line(const struct buffer *line)
{
	fwrite(buffer_front(line), 1, measure_line(line), stdout);
	fflush(stdout);
}

void append_hex(struct buffer *text, const void *bytes, size_t length)
{
	static const char digits[] = "0123456789abcdef";
	for (const uint8_t *each = bytes; length > 0; each += 1, length -= 1)
		buffer_append(text, (char[]){digits[*each >> 4], digits[*each & 15]}, 2);
}

static int decode_digit(char digit)
{
	return digit <= '9' ? digit - '0' : digit - 'a' + 10;
}

void send_channel_request(struct job_channel *channel, const char *op, const struct buffer *strings)
{
	char start[96];
	int length =
		snprintf(start, sizeof start, "{" KEY_FIELD OWN_KEY "\",\"op\":\"%s\",\"strings\":\"", op);
	buffer_free(&channel->request);
	buffer_free(&channel->response);
	buffer_append(&channel->request, start, (size_t)length);
	append_hex(&channel->request, buffer_front(strings), buffer_length(strings));
	buffer_append(&channel->request, "\"}\n", 3);
	send_line(&channel->request);
}

bool take_channel_response(struct job_channel *channel, struct buffer *strings)
{
	static const char success[] = "0 \"";
	const char *text = (const char *)buffer_front(&channel->response);
	size_t length = buffer_length(&channel->response);
	bool is_success = length >= sizeof success && memcmp(text, success, strlen(success)) == 0;
	for (size_t at = strlen(success); is_success && at + 2 < length; at += 2)
		buffer_append(strings,
		              &(uint8_t){(uint8_t)(decode_digit(text[at]) * 16 + decode_digit(text[at + 1]))},
		              1);
	if (!is_success && length > 0)
		print_diagnostic("the job service has refused a request: %.*s", (int)length - 1, text);
	buffer_free(&channel->response);
	return is_success;
}

static void close_client(struct relayed_client *client)
{
	close(client->socket);
	buffer_free(&client->request);
	buffer_free(&client->response);
	*client = (struct relayed_client){.socket = -1};
}

static bool has_key(const char *line, size_t length, const char *key)
{
	size_t key_length = strlen(key);
	return key_length > 0 && length > key_length && memcmp(line, key, key_length) == 0 &&
	       line[key_length] == ' ';
}

static void receive_signal(struct job_channel *channel, const char *line, size_t length)
{
	char text[96], target[16];
	int number;
	snprintf(text, sizeof text, "%.*s", (int)length, line);
	if (sscanf(text, JOB_SIGNAL_KEY " 0 {\"signal\":%2d,\"target\":\"%15[a-z]", &number, target) == 2)
		channel->on_signal(channel->context, number, target);
}

static void receive_line(struct job_channel *channel, const char *line, size_t length)
{
	bool has_restarted = has_key(line, length, JOB_RESET_KEY);
	if (has_key(line, length, JOB_SIGNAL_KEY))
		receive_signal(channel, line, length);
	if (has_restarted && buffer_length(&channel->request) > 0)
		send_line(&channel->request);
	if (has_key(line, length, OWN_KEY) && buffer_length(&channel->request) > 0) {
		buffer_free(&channel->request);
		buffer_append(&channel->response, line + sizeof OWN_KEY, length - sizeof OWN_KEY);
	}
	for (size_t i = 0; i < channel->client_count; i += 1) {
		struct relayed_client *client = &channel->clients[i];
		/* A client that is disconnected repeats its request. */
		if (has_restarted && *client->key != '\0')
			close_client(client);
		else if (has_key(line, length, client->key) && buffer_length(&client->response) == 0)
			buffer_append(&client->response, line, length);
	}
}

static void receive_responses(struct job_channel *channel)
{
	channel->has_ended = !read_more(STDIN_FILENO, &channel->received);
	for (size_t length; (length = measure_line(&channel->received)) > 0;
	     buffer_consume(&channel->received, length))
		receive_line(channel, (const char *)buffer_front(&channel->received), length);
}

/* Passes on a client's request once it is complete. Returns false if the client is to be closed. */
static bool relay_request(struct relayed_client *client)
{
	if (!read_more(client->socket, &client->request) ||
	    buffer_length(&client->request) > JOB_REQUEST_BYTES_MAX)
		return false;
	size_t length = measure_line(&client->request);
	if (length == 0 || *client->key != '\0')
		return true;
	/* Within a JSON string, the quotes would be escaped. */
	const char *line = (const char *)buffer_front(&client->request);
	const char *field = memmem(line, length, KEY_FIELD, strlen(KEY_FIELD));
	if (field == NULL)
		return false;
	const char *key = field + strlen(KEY_FIELD);
	snprintf(client->key, sizeof client->key, "%.*s", (int)strcspn(key, "\"\n"), key);
	send_line(&client->request);
	buffer_free(&client->request);
	return true;
}

/* Returns false once the whole response has been written, or cannot be. */
static bool relay_response(struct relayed_client *client)
{
	struct buffer *response = &client->response;
	ssize_t length = send(client->socket, buffer_front(response), buffer_length(response), MSG_NOSIGNAL);
	if (length > 0)
		buffer_consume(response, (size_t)length);
	return length < 0 ? errno == EAGAIN : buffer_length(response) > 0;
}

static void accept_client(struct job_channel *channel)
{
	int socket = accept4(channel->listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (socket < 0)
		return;
	size_t index = 0;
	while (index < channel->client_count && channel->clients[index].socket >= 0)
		index += 1;
	if (index == channel->client_count)
		channel->clients =
			reallocate(channel->clients, ++channel->client_count, sizeof *channel->clients);
	channel->clients[index] = (struct relayed_client){.socket = socket};
}

void poll_channel(struct job_channel *channel, struct pollfd *others, size_t other_count, int timeout_ms)
{
	enum { SERVICE, LISTENER, FIRST_CLIENT };
	size_t own_count = FIRST_CLIENT + channel->client_count;
	struct pollfd *watched = allocate(own_count + other_count, sizeof *watched);
	watched[SERVICE] = (struct pollfd){channel->has_ended ? -1 : STDIN_FILENO, POLLIN, 0};
	watched[LISTENER] = (struct pollfd){channel->listener, POLLIN, 0};
	for (size_t i = 0; i < channel->client_count; i += 1) {
		const struct relayed_client *client = &channel->clients[i];
		short events = buffer_length(&client->response) > 0 ? POLLOUT : POLLIN;
		watched[FIRST_CLIENT + i] = (struct pollfd){client->socket, events, 0};
	}
	memcpy(watched + own_count, others, other_count * sizeof *others);
	poll(watched, own_count + other_count, timeout_ms);
	memcpy(others, watched + own_count, other_count * sizeof *others);

	for (size_t i = 0; i < channel->client_count; i += 1) {
		struct relayed_client *client = &channel->clients[i];
		const struct pollfd *result = &watched[FIRST_CLIENT + i];
		if (result->revents != 0 &&
		    !(result->events == POLLOUT ? relay_response : relay_request)(client))
			close_client(client);
	}
	if (watched[SERVICE].revents != 0)
		receive_responses(channel);
	if (watched[LISTENER].revents != 0)
		accept_client(channel);
	free(watched);
}
