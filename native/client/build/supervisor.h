/* The build tool's parent process, which shows the status line and the summary. It never touches the tool's output. */
#ifndef DSH_BUILD_SUPERVISOR_H
#define DSH_BUILD_SUPERVISOR_H

#include "build-options.h"
#include "recipe/build-context.h"

/*
 * Adds a build log to the context, and forks. Returns in the child, which must execute the build tool. The parent
 * exits as the child does.
 */
void fork_build_supervisor(const struct build_options *options, struct build_context *build);

#endif
