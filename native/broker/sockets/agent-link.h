/* The socket stream to the agent, and the requests that calls make over it. */
#ifndef DSH_AGENT_LINK_H
#define DSH_AGENT_LINK_H

#include <pthread.h>

#include "endpoint.h"
#include "link.h"
#include "write-barrier.h"

/* The result of a request to which the agent has not responded yet. */
enum { RESULT_PENDING = -2 };

/* A CONNECT or LISTEN request. */
struct socket_request {
	uint32_t id;
	/* The agent's response: 0, an errno value or RESULT_PENDING. */
	int result;
	pthread_cond_t answered;
};

/*
 * The lock that guards the link and all requests, connections and servers. Functions take it themselves,
 * unless they say that the caller holds it.
 */
extern pthread_mutex_t sockets_lock;
/* The table that `dsh-files mount` shares with the broker. */
extern struct write_sequences *write_sequences;

/* Takes over the socket stream, and returns its link, or NULL on failure. */
struct link *open_agent_link(int stream);
/*
 * Waits for the link, the watch list or wake_agent_link, and returns true if the link is ready. The caller
 * holds sockets_lock, which is released during the wait.
 */
bool poll_agent_link(struct watch_list *list);
/* Handles SOCKET_RESULT. The caller holds sockets_lock. */
void handle_socket_result(const struct frame *frame);
/* Returns an ID for a new connection or server. */
uint32_t next_socket_id(void);
/* Sends a request, which must stay in place until it has a result. */
void send_request(struct socket_request *request, uint32_t id, const struct call *call,
                  const struct endpoint *endpoint);
/* Waits up to `timeout_ms` for a request's result, and returns it. */
int await_result(struct socket_request *request, int timeout_ms);
/* Waits for a request's result. If that takes long and the caller has a signal, gives up with ERESTARTSYS. */
int await_result_interruptibly(struct socket_request *request, const struct call *call);
/* Returns the result of a call whose process could not be inspected, according to errno. */
int fail_inspection(const struct call *call);
/* Tells the user why a command's call is refused, and returns EACCES. */
int refuse_call(const struct call *call, const char *reason);
/* Tells the user that something that a command does cannot be forwarded. The caller holds sockets_lock. */
void send_refusal(uint32_t command, const char *reason);
/* Sends a frame to the agent. The caller holds sockets_lock. */
void send_frame(uint32_t id, uint8_t type, const void *payload, size_t length);
/* Interrupts poll_agent_link, so that its caller rebuilds the watch list. */
void wake_agent_link(void);
/* Waits up to `timeout_ms` for a condition variable. Returns false on a timeout. The caller holds sockets_lock. */
bool await_condition(pthread_cond_t *condition, int timeout_ms);

#endif
