/*
 * Lets a command that has its files on this node make progress while its caller is absent. During an outage, the
 * output that cannot be sent goes to each stream's spool. Once the agent is back, the spool is sent before any later
 * output, and flow control holds the command back as usual.
 */
#ifndef DSH_SPOOLING_H
#define DSH_SPOOLING_H

#include "stream.h"

struct job;

/* A job's spooling state. */
struct spooling {
	/* Whether the job's output may be spooled. See `spools_output` in struct command. */
	bool is_enabled;
	/* The watch list index of the first output, which the others follow, or -1 unless there is an outage. */
	int first_watch_index;
	/* Since when a full spool has blocked the command, or NEVER, and for how long it has done so before. */
	int64_t blocked_since_ms;
	int64_t blocked_ms;
};

/*
 * Adds the outputs that must be spooled to the watch list, or reports an outage that has ended. `silence_ms` is the
 * time since the agent's last frame.
 */
void spooling_watch(struct job *job, struct watch_list *list, struct link *link, int64_t silence_ms);
/* Spools the output that poll(2) has reported. Call it before anything else reads or closes an output. */
void spooling_handle_events(struct job *job, const struct watch_list *list);
/* Sends SPOOL_REPORT if the command has been blocked, or has lost output. Call it before the final frame. */
void spooling_report(struct job *job, struct link *link);

#endif
