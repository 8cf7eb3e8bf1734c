/* Diagnoses of failed mounts. */
#ifndef DSH_MOUNT_ADVICE_H
#define DSH_MOUNT_ADVICE_H

#include "user-namespace.h"

/* A property of this node that may prevent a mount, and what the user can do about it. */
struct mount_obstacle {
	const char *cause;
	const char *fix;
};

/* Returns the likeliest cause, should a mount fail. Call it before mounting, because new namespaces hide the evidence. */
struct mount_obstacle predict_mount_obstacle(struct caller_ids caller);
/* Prints one line with the step that failed, errno, and the fix. */
void report_mount_failure(const char *step, struct mount_obstacle obstacle);

#endif
