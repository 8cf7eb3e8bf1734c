/*
 * Runs the reporter (src/build-report), which turns the build log into text. Node.js takes longer to start than a
 * build with nothing to do, so the reporter starts only once there is something to report.
 */
#ifndef DSH_REPORTER_H
#define DSH_REPORTER_H

#include <stdbool.h>
#include <stdint.h>

#include "build-options.h"

/* Creates the build log and the trace file, or exits. Returns the path at which other processes can open the log. */
const char *prepare_reporter(const struct build_options *options);
/* Requests a status line of at most this width, unless a request is pending or no recipe has run. */
void request_status(unsigned columns);
/* Returns the descriptor that becomes readable when the reporter responds, or -1. */
int reporter_descriptor(void);
/* Reads from that descriptor, and passes a complete status line on. */
void read_from_reporter(void (*on_status)(const char *text));
/* Prints the summary and writes the trace. Returns false if the reporter has failed. */
bool finish_report(uint32_t local_cpu_ms, bool has_succeeded);

#endif
