/*
 * The node's half of socket forwarding, which makes `localhost` and Unix sockets those of the caller.
 * src/core/wire/sockets.ts specifies the protocol. Nothing here is a security boundary for the caller: the agent
 * decides what may be reached (src/agent/sockets).
 *
 * The broker connects a duplicate of the command's own socket to a _relay socket_, and never replaces a descriptor.
 * So socket options, dup(2) and epoll registrations stay valid.
 */
#ifndef DSH_SOCKETS_H
#define DSH_SOCKETS_H

#include <limits.h>
#include <pthread.h>
#include <sys/stat.h>

#include "broker/broker.h"
#include "link.h"

/* The flags of an endpoint. They mirror `endpointFlags` in src/core/wire/sockets.ts. */
enum endpoint_flag {
	ENDPOINT_IPV4 = 1,
	ENDPOINT_IPV6 = 2,
	ENDPOINT_UNIX = 4,
	ENDPOINT_EPHEMERAL = 8,
	ENDPOINT_NOT_STREAM = 16,
};

/* A loopback port or a Unix socket on the local node. */
struct endpoint {
	uint8_t flags;
	uint16_t port;
	/* If not 0, the lower half of the inode number that `path` must have. */
	uint32_t inode;
	char path[PATH_MAX];
};

/* The result of a request to which the agent has not responded yet. */
enum { RESULT_PENDING = -2 };

/* A CONNECT or LISTEN request. */
struct socket_request {
	uint32_t id;
	/* 0, an errno value or RESULT_PENDING. */
	int result;
	pthread_cond_t answered;
};

/* agent-link.c */

/* Guards the link and all requests, connections and servers. Functions take it, unless they say "Locked". */
extern pthread_mutex_t sockets_lock;

/* Starts the thread that serves the socket stream. The process exits when the stream closes. */
void start_agent_link(int proc, int stream);
/* Returns an ID for a new connection or server. */
uint32_t next_socket_id(void);
/* Sends a request, which must stay in place until it has a result. */
void send_request(struct socket_request *request, uint32_t id, const struct call *call,
                  const struct endpoint *endpoint);
/* Waits up to `timeout_ms` for a request's result, and returns it. */
int await_result(struct socket_request *request, int timeout_ms);
/* Waits for a request's result. If that takes long and the caller has a signal, gives up with ERESTARTSYS. */
int await_result_interruptibly(struct socket_request *request, const struct call *call);
/* Tells the user why a command's call is refused, and returns EACCES. */
int refuse_call(const struct call *call, const char *reason);
/* Locked. Tells the user that something that a command does cannot be forwarded. */
void send_refusal(uint32_t command, const char *reason);
/* Locked. Sends a frame to the agent. */
void send_frame(uint32_t id, uint8_t type, const void *payload, size_t length);
/* Makes the link's thread rebuild its watch list. */
void wake_agent_link(void);
/* Locked. Waits up to `timeout_ms` for a condition variable. Returns false on a timeout. */
bool await_condition(pthread_cond_t *condition, int timeout_ms);

/* node-sockets.c */

/* Stores the payload of SOCKET_RULES, which arrives before the first command starts. */
void set_socket_rules(int proc, const uint8_t *payload, size_t length);
/* Returns true if a loopback port stays the node's own. */
bool is_node_port(uint16_t port);
/* Returns true if the Unix socket at an absolute path stays the node's own. */
bool is_node_path(const char *path);
/* Returns true if the calling thread is in the broker's namespace of this kind, such as "net". */
bool shares_namespace(const struct call *call, const char *kind);

/* socket-calls.c */

/* Returns ENDPOINT_IPV4 or ENDPOINT_IPV6 for 127.0.0.1, ::1 and the wildcards, and 0 for any other address. */
uint8_t classify_address(const union address *address);
/* Returns an integer option of a socket, or -1. */
int get_socket_option(int socket, int level, int name);
/* Sets an integer option of a socket, if it has that option. */
void set_socket_option(int socket, int level, int name, int value);
/* Returns true for a TCP socket that is neither connecting, connected nor listening. */
bool is_unused_tcp_socket(int socket);
/* Returns the result of a call whose process could not be inspected, according to errno. */
int fail_inspection(const struct call *call);

/* connect-tcp.c, connect-unix.c and listen.c: the `perform` functions of calls. */

/* Connects to a loopback port. */
int connect_tcp(const struct call *call);
/* Connects to a Unix socket by its path. */
int connect_unix(const struct call *call);
/* Listens on any socket. For a server that the broker tracks, returns only when that has closed. */
int listen_and_serve(const struct call *call);

/* socket-file.c */

/* A Unix socket's path, resolved as the calling thread would resolve it. */
struct socket_file {
	/* An O_PATH descriptor, or -1 if the path does not exist on this node. */
	int descriptor;
	struct stat status;
	/* Whether the thread has other mounts or another root directory than its command started with. */
	bool is_sandboxed;
};

/*
 * Opens the file at `address`, and stores its absolute path in `path`. Afterward, this thread's working directory
 * is the node's /proc. Returns false and sets errno if the calling thread cannot be inspected.
 */
bool open_socket_file(const struct call *call, const union address *address, struct socket_file *file,
                      char path[PATH_MAX]);
/* Returns an address for a descriptor from open_socket_file. It is valid only on the thread that opened the file. */
union address get_file_address(int descriptor);
/* Returns true if a path is in /run or /dev, of which each node has its own. /run/media is forwarded. */
bool is_runtime_path(const char *path);

/* servers.c */

/* A listening socket of a command. It belongs to the thread of its listen(2) call. */
struct server {
	uint32_t id;
	uint32_t command;
	struct endpoint endpoint;
	/* The file of a Unix socket. */
	struct socket_file file;
	int proc;
	/* An epoll instance that refers to the socket without keeping it open. */
	int watch;
	bool is_listening;
	/* Whether the agent listens on the server's behalf. */
	bool is_forwarded;
	/* The IDs of the connections that the agent has accepted, and a signal for new ones. */
	struct buffer backlog;
	pthread_cond_t changed;
};

/* Starts tracking a server that is about to listen. Returns false and sets errno on failure. */
bool add_server(struct server *server, int socket);
/* Records that the server listens, and whether the agent does too. */
void mark_listening(struct server *server, bool is_forwarded);
/* Passes the agent's connections to a listening server until it closes, and then stops tracking it. */
void serve_until_closed(struct server *server);
/*
 * Returns LEAVE_TO_KERNEL if a connection can go straight to a server on this node, ECONNREFUSED if the command
 * listens on that port with only the other IP version, and otherwise 0.
 */
int find_tcp_server(uint32_t command, const struct endpoint *endpoint);
/* Returns true if a command listens on the Unix socket that has this file. */
bool has_unix_server(const struct stat *status);
/* Locked. Handles ACCEPT. */
void handle_accept(uint32_t server_id, uint32_t connection_id);
/* Locked. Handles RESET, if `id` is a server's. */
void handle_server_reset(uint32_t id);

/* connections.c */

/* Requests a connection from the agent. Returns 0, after which attach_connection must follow, or an errno value. */
int request_connection(struct socket_request *request, const struct call *call,
                       const struct endpoint *endpoint);
/* Locked. Adds a connection, which buffers the agent's data until attach_connection. */
void add_connection(uint32_t id, uint32_t command);
/* Starts relaying to `socket`, and takes ownership of it. If `socket` is -1, resets the connection. */
void attach_connection(uint32_t id, int socket);
/* Locked. Handles DATA, EOF, CREDIT or RESET, if the frame belongs to a connection. */
void handle_connection_frame(const struct frame *frame);
/* Locked. Adds the relay sockets to the watch list. */
void watch_connections(struct watch_list *list, const struct link *link);
/* Locked. Moves data according to the events in the watch list, and closes finished connections. */
void serve_connections(const struct watch_list *list, struct link *link);

#endif
