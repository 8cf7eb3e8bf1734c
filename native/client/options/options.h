/* The options of dsh. */
#ifndef DSH_OPTIONS_H
#define DSH_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum terminal_wish {
	TERMINAL_AUTO,
	TERMINAL_ALWAYS,
	TERMINAL_NEVER,
};

/* Whether to make sure that the command's files are the same on both nodes. */
enum coherence_wish {
	/* If its directory is on a network file system. */
	COHERENCE_AUTO,
	COHERENCE_ON,
	COHERENCE_OFF,
};

/* The values of an option that may be repeated. For nodes, each value is a list of names with commas. */
struct list {
	const char **values;
	size_t count;
};

struct options {
	/* At least one argument, then NULL. */
	char **command;
	uint64_t verbosity;
	bool is_quiet;
	bool has_no_input;
	enum terminal_wish terminal;
	bool requires_cluster;
	/* dsh goes on in the background. */
	bool is_detached;
	/* The command starts a detached job on its node, which must not need this machine. */
	bool is_independent;
	bool keeps_output;
	/* It runs here if it gets no place. */
	bool may_run_here;
	/* It is a line of a Makefile. */
	bool is_line;
	/* That line runs here, to see what it costs. */
	bool is_measured;
	uint64_t cpus;
	/* They count as busy until the command ends. */
	bool holds_cpus;
	uint64_t memory_bytes;
	/* 0: no limit. */
	uint64_t memory_limit;
	uint64_t gpus;
	uint64_t gpu_memory_bytes;
	/* The command waits until a node has everything free. */
	bool waits;
	/* How long; 0: no limit. */
	uint64_t wait_ms;
	uint64_t retries;
	/* 0: no limit. */
	uint64_t timeout_ms;
	enum coherence_wish coherence;
	/* How long to wait for files; 0: no limit. */
	uint64_t coherence_ms;
	struct list only;
	struct list excluded;
	/* Of these directories, the command uses the node's own. */
	struct list node_directories;
	bool uses_node_system;
	/* The remote shell as typed; the agent splits it into words. */
	const char *shell;
};

/*
 * Reads the arguments of dsh. After --help, --version or a mistake there is no command to run: it
 * prints what is due and ends the program.
 */
const struct options *read_options(int count, char *words[]);

/*
 * For the option parser: option-values.c reads the values. A wrong one ends dsh with a message that
 * starts with `name`, that of the option or variable.
 */

/* Prints one line, which says what was expected or what to do, and ends dsh. */
__attribute__((format(printf, 1, 2))) _Noreturn void refuse(const char *format, ...);

uint64_t read_count(const char *name, const char *text, uint64_t least, uint64_t most);
uint64_t read_size(const char *name, const char *text);
/* In milliseconds. */
uint64_t read_duration(const char *name, const char *text);
/* Returns the index of `text` in `choices`, which end in NULL. */
size_t read_choice(const char *name, const char *text, const char *const choices[]);
/* An empty variable counts as unset: NULL. */
const char *read_variable(const char *name);
/* `--sh TEXT WORD...` is /bin/sh -c TEXT sh WORD... */
char **shell_command(const char *text, char **words);
/* `dsh --detach=NODE ...` runs `dsh --detach ...` on NODE. `node` points into its argument. */
const struct options *hand_over(const struct options *given, char *words[], char *node);
/* Adds names of nodes to the list. */
void read_nodes(const char *name, const char *text, struct list *list);
void list_add(struct list *list, const char *value);

#endif
