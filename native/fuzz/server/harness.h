/*
 * The fuzz target for the file server. It involves three processes:
 *
 * - The fuzzer (target.c) only passes inputs and results through shared memory.
 * - The driver runs in a sandbox (sandbox.c). For each input it creates a scratch tree (scratch-tree.c) and plays
 *   the remote node, the agent and a local user (session.c, steps.c).
 * - The file server is a new child of the driver for each input, with the scratch tree as its root directory.
 */
#ifndef DSH_FUZZ_HARNESS_H
#define DSH_FUZZ_HARNESS_H

#include <stdbool.h>

#include "wire/wire.h"

/* The home directory in the scratch tree, and the working directory of the commands. */
#define HOME_DIRECTORY "/home/user"
#define WORKING_DIRECTORY HOME_DIRECTORY "/work"
/* The content of the files that the remote node must never read. */
#define SECRET "the node has read a secret"

enum {
	/* The most steps in an input. */
	STEPS_MAX = 64,
	/* How many of the latest nodeids and handles a step can refer to. */
	RECENT_COUNT = 4,
};

/* One step of an input, which is a sequence of them. Every value of every member is valid. */
struct step {
	/* The selector for a FUSE opcode or another action. */
	uint8_t action;
	/* The selectors for two inodes, each a path in the scratch tree or one of the latest nodeids. */
	uint8_t nodes[2];
	uint8_t names[2];
	/* Bits of enum step_flag (steps.c). */
	uint8_t flags;
	/* The selector for one of the latest handles, or for a variant of the action. */
	uint8_t variant;
	/*
	 * Changes to the valid message that the other members describe. Each overwrites one 32-bit word, unless
	 * `word` is 0.
	 */
	struct patch {
		uint8_t word;
		uint8_t encoding;
		uint8_t value;
	} patches[3];
};

/* The driver's connections to one file server, and what it has learned from the responses. */
struct session {
	struct wire wire;
	/* A socket that is the server's stdin and stdout. */
	int control;
	struct buffer control_lines;
	/* The working directory, for local changes. */
	int directory;
	/* True once the server has closed the connections. */
	bool has_ended;
	/* True after a message with a wrong length. The server may then wait for its rest. */
	bool is_out_of_step;
	/* The ID of the latest request or control command, and whether its response is outstanding. */
	uint32_t last_id;
	bool is_waiting;
	/* The request whose response may hold a nodeid or a handle. */
	struct fuse_in_header request;
	/* The latest nodeids and handles, newest first. */
	uint64_t nodeids[RECENT_COUNT];
	struct open_file {
		uint64_t nodeid;
		uint64_t handle;
	} files[RECENT_COUNT];
	/* The nodeid of each entry of `tree_entries`, or 0 if it has not been looked up. */
	uint64_t path_nodeids[UINT8_MAX];
};

/* sandbox.c */

/* Prints a finding or a setup error, and exits. */
_Noreturn void fail(const char *message);
/* Calls fail with errno if `result` is negative, and otherwise returns `result`. */
int check(long result, const char *what);
/*
 * Forks a process in new user, mount, PID and network namespaces, where no file of this machine is mounted. Returns
 * true in that process, whose only descriptor is `socket`, as 0, 1 and 2. Returns false in the caller.
 */
bool fork_sandbox(int socket);
/* Makes `root` the root directory, and drops the capabilities that the sandbox's user namespace grants. */
void confine_to(const char *root);

/* scratch-tree.c */

/* The entries of the scratch tree, parents first. Each path is absolute. */
extern const struct tree_entry {
	const char *path;
	uint32_t mode;
	/* The text of a file, or the target of a symbolic link. */
	const char *content;
	/* True if the remote node must not be able to change the file. */
	bool is_protected;
} tree_entries[];
/* The number of `tree_entries`. */
extern const size_t tree_entry_count;
/* The rules of the export policy that protect those entries, terminated by NULL. */
extern const char *const tree_rules[];
/* Mounts a small tmpfs at `root`, and creates the entries in it. */
void create_tree(const char *root);
/* Fails if a protected file has changed, and unmounts the tree. */
void check_and_remove_tree(const char *root);

/* session.c */

/* Sends the greetings of the remote node and the agent. */
void start_session(struct session *session);
/*
 * Sends a FUSE request of `length` bytes, and waits until the server has handled it. The request may be malformed.
 */
void send_request(struct session *session, const struct fuse_in_header *header, size_t length);
/* Sends a control command (server/session/control.c), and waits for its response. */
void send_control_command(struct session *session, const char *command);
/* Ends the first command, disconnects, and waits until the server has finished. */
void end_session(struct session *session);

/* steps.c */

/* Performs one step. */
void run_step(struct session *session, const struct step *step);

/* requests.c */

/* A FUSE request under construction. */
struct request_buffer {
	struct fuse_in_header header;
	uint8_t body[1024];
};

/* Builds a valid request for `opcode` from the step. It may send LOOKUP requests to get nodeids. */
void build_request(struct session *session, const struct step *step, uint32_t opcode,
                   struct request_buffer *request);
/* Returns the nodeid of an entry of `tree_entries`, or 0 if the server refuses to look it up. */
uint64_t look_up_path(struct session *session, const char *path);
/* Returns one of the file names that are worth trying. */
const char *select_name(uint8_t selector);

#endif
