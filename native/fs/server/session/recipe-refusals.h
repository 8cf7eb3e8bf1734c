/* Detects the recipe commands that the export policy keeps from getting their local result. */
#ifndef DSH_SERVER_RECIPE_REFUSALS_H
#define DSH_SERVER_RECIPE_REFUSALS_H

#include "server/operations/request.h"
#include "server/protocol/decoder.h"

/*
 * Fences a recipe command and tells the agent, if its request has failed only because it comes from a remote node.
 * `error` is EACCES, EPERM or EROFS. Call it before responding, so that the agent can discard the command's error
 * message. Returns true if the command is stopped.
 */
bool stop_refused_recipe(struct filesystem *fs, const struct request *request,
                         const struct decoded_request *in, int error);

#endif
