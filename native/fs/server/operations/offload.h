/* Suspends a request while a slow system call runs. */
#ifndef DSH_SERVER_OFFLOAD_H
#define DSH_SERVER_OFFLOAD_H

#include "request.h"

/* A system call on `descriptor`, or on `name` in that directory. Returns 0 or an errno value. */
typedef int offload_function(int descriptor, const char *name);

/*
 * Runs `call` in another thread, closes `descriptor`, and then runs the request's handler again, with the result
 * in `offload_error`. `name` is NULL or part of the request. Returns SUSPENDED, which the handler must return at
 * once.
 */
int offload_call(struct filesystem *fs, struct request *request, offload_function *call, int descriptor,
                 const char *name);

#endif
