/* One command, as the runner sees it: its lease, its streams, its outcome. */
#ifndef DSH_JOB_H
#define DSH_JOB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "command.h"
#include "frame.h"
#include "keyboard.h"
#include "link.h"
#include "stream.h"

/* More commands than this seldom end before others start. */
enum { SPARES_MAX = 16 };

/* How the command ended. The client is told after all output was relayed. */
struct verdict {
	bool is_known;
	uint8_t type;
	/* An exit status, a signal or 0, depending on the type. */
	uint8_t value;
};

struct job {
	uint32_t number;
	/* -1 once the supervisor is gone. */
	int lease;
	pid_t supervisor;
	/* The supervisor can take the next command. */
	bool has_free_supervisor;
	/* The view that the supervisor has joined; 0: none. */
	uint64_t view;
	/* The priority of the supervisor's session. */
	int guest_nice;
	/* 0 until it runs. */
	pid_t command;
	/* When to send STARTED; NEVER: it was sent, or the command does not run yet. */
	int64_t announce_by_ms;
	/* The command's terminal, or -1. */
	int terminal;
	bool keeps_output;
	bool is_abandoned;
	/* The end frame was sent, and nothing may follow it. */
	bool has_ended;
	struct verdict verdict;
	struct sink input;
	struct source outputs[STREAM_COUNT];
	struct keyboard keyboard;
	/* Where in this turn's watch list each descriptor is, or -1. */
	int watched_lease;
	int watched_input;
	int watched_outputs[STREAM_COUNT];
};

/* Free supervisors, which take the next commands: creating a process costs more than all else that we do for one. */
struct spares {
	struct spare {
		int lease;
		pid_t supervisor;
		uint64_t view;
		int guest_nice;
	} list[SPARES_MAX];
	size_t count;
};

/* Starts a command, which `start` describes. Returns NULL if that fails, after sending FAILED. */
struct job *job_start(const struct frame *start, const struct command *command, struct spares *spares,
                      struct link *link);
/* Call it when the job has ended. Keeps the supervisor if it is free. */
void release_supervisor(struct job *job, struct spares *spares);
/* Call it when the command runs. */
void announce_soon(struct job *job);
/* Sends STARTED if that is not done yet. Call it before sending any other frame of the job. */
void announce(struct job *job, struct link *link);
/* False: the frame breaks the protocol. */
bool job_receive(struct job *job, const struct frame *frame, struct link *link);
/* job_watch adds what the job waits for to the list; job_handle handles the events. */
void job_watch(struct job *job, struct watch_list *list, const struct link *link);
void job_handle(struct job *job, const struct watch_list *list, struct link *link);
void job_free(struct job *job);

#endif
