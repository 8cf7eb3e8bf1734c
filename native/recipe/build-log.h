/*
 * Appends to the build log, from which the status line, the summary and the trace are made. The log is a file in
 * memory, so writing to it neither blocks nor needs a disk. src/core/wire/build-log.ts specifies the events.
 */
#ifndef DSH_BUILD_LOG_H
#define DSH_BUILD_LOG_H

#include <fcntl.h>

#include "build-context.h"
#include "constants.generated.h"

/* The seals of the log. They tell it from another file at its path in /proc, if the process ID has been reused. */
enum { BUILD_LOG_SEALS = F_SEAL_SEAL | F_SEAL_SHRINK };

/* Logs an event of this process, if the build has a log. Truncates a long event, and ignores errors. */
__attribute__((format(printf, 2, 3))) void log_build_event(const struct build_context *context,
                                                           const char *format, ...);

#endif
