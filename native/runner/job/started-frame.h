/* The STARTED frame, which tells the client that its command is running. */
#ifndef DSH_STARTED_FRAME_H
#define DSH_STARTED_FRAME_H

#include "job.h"

/* Schedules the STARTED frame. Call it when the command has started. */
void schedule_started_frame(struct job *job);
/* Sends STARTED if it is scheduled. Call it before sending any other frame for the job. */
void send_started_frame(struct job *job, struct link *link);

#endif
