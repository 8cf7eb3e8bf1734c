/*
 * A command, as decoded from START. The specification is src/core/wire/command.ts. Texts are plain
 * bytes. Only a NUL is refused, because no argument can contain one.
 */
#ifndef DSH_COMMAND_H
#define DSH_COMMAND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/types.h>

#include "frame.h"
#include "file-report.h"

#define NO_PROOF UINT64_MAX

/* UINT64_MAX is unlimited. */
struct limit {
	bool is_given;
	uint64_t soft;
	uint64_t hard;
};

struct command {
	/* Runs no program, but describe_directory with the arguments. */
	bool is_search;
	/* Both end in NULL, as execve(2) wants them. */
	char **arguments;
	char **variables;
	size_t variable_count;
	char *directory;
	mode_t umask;
	bool has_nice;
	int nice;
	/* priority.h; -1: the cluster file does not say. */
	int guest_nice;
	/* Indexed by resource, such as RLIMIT_CPU. */
	struct limit limits[RLIM_NLIMITS];
	/* Masks of the descriptors 0, 1 and 2; the others are pipes. */
	uint8_t terminals;
	uint8_t closed;
	uint8_t null_devices;
	/* 2 is the same file as 1. */
	bool has_one_output;
	bool has_window;
	struct winsize window;
	bool has_modes;
	uint8_t modes[TERMINAL_MODES_BYTES];
	/* 0: no limit. */
	uint64_t memory_limit;
	uint64_t timeout_ms;
	bool keeps_output;
	/* The signals that the caller ignores, as bits from signal 1 on. */
	uint64_t ignored_signals;
	/* The files must be the same here as at the client, before and after the command. */
	bool is_coherent;
	/* Likewise, but only if the directory is on a network file system here. */
	bool is_coherent_on_network;
	/* How long that may take; 0: no limit. */
	uint64_t coherence_ms;
	/* The directory's inode, as the client sees it; 0: not given. */
	uint64_t directory_inode;
	/* What the client sees of files that the arguments name; each path ends in NUL. */
	struct file_report *known_files;
	size_t known_file_count;
	/* The number of the agent's proof (directory-check.h), or NO_PROOF. The greatest is the newest. */
	uint64_t proof;
	/* The ids of the GPUs that are for this command alone. */
	const char **gpus;
	size_t gpu_count;
	/* The process of `dsh-files mount` whose view of the files the command joins; 0: none. */
	uint64_t view;
	/* The caller's further groups, which count in a view. */
	gid_t *groups;
	size_t group_count;
	/* Holds the texts. */
	char *memory;
};

/* Returns NULL, or why the fields are not a valid command. Then there is nothing to free. */
const char *command_decode(const uint8_t *bytes, size_t length, struct command *command);
void command_free(struct command *command);

#endif
