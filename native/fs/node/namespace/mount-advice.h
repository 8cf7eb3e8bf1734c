/* Diagnoses of failed mounts. */
#ifndef DSH_MOUNT_ADVICE_H
#define DSH_MOUNT_ADVICE_H

#include "user-namespace.h"

/* Returns the likeliest OBSTACLE_*, should a mount fail. Call it before mounting, because new namespaces hide the evidence. */
const char *predict_mount_obstacle(struct caller_ids caller);
/* Prints one line with the step that failed, errno, and the obstacle. */
void report_mount_failure(const char *step, const char *obstacle);

#endif
