/* The parts of the remote filesystem, which mount.c connects. Only this folder sees all of them. */
#ifndef DSH_REMOTE_FS_H
#define DSH_REMOTE_FS_H

#include "event-replay.h"
#include "node/cache/directory-cache.h"
#include "node/cache/manifests.h"
#include "node/cache/open-files.h"
#include "node/kernel/recent-responses.h"
#include "node/namespace/submounts.h"
#include "node/requests/file-handles.h"
#include "node/requests/output-flushes.h"
#include "node/requests/wait-meter.h"
#include "node/writes/twins.h"
#include "node/writes/write-batch.h"
#include "node/writes/written-files.h"
#include "running-programs.h"
#include "write-barrier.h"

/* The state of each layer, from the lowest up. */
struct remote_fs {
	struct connections connections;
	struct recent_responses recent;

	struct submounts submounts;

	struct server_link server;
	struct write_batch batch;
	struct command_lookup commands;
	struct pending_requests pending;
	struct wait_meter waits;
	struct handles handles;
	struct output_flushes flushes;

	struct inode_cache inodes;
	struct directory_cache directories;
	struct disk_cache disk_cache;
	struct manifests manifests;
	struct open_files open_files;

	struct twins twins;
	struct written_files written;

	struct write_sequences *write_sequences;
	struct held_request *held_requests;
	struct program_searcher program_searcher;
	struct event_replayer replayer;
	/* The result of open_task_completions. */
	int task_completions;
	/* A pipe that reaches end of file if the syscall broker dies, or -1. */
	int broker_lifeline;
};

#endif
