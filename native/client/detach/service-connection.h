/* Starts the job service and talks to it. src/core/wire/job-service.ts specifies the protocol. */
#ifndef DSH_SERVICE_CONNECTION_H
#define DSH_SERVICE_CONNECTION_H

#include <stdio.h>

#include "process/outcome.h"
#include "private-directory.h"

/* Under this name, the client only starts the service, on behalf of a Node.js program. */
#define SERVICE_STARTER_NAME "dsh-start-job-service"

/* Opens the user's job directory, or exits with an error. Call it before the functions below. */
int open_job_directory(enum missing_directory_action if_missing);
/* Starts the service unless it is running. Returns false and sets `outcome` on failure. */
bool start_job_service(struct outcome *outcome);
/* Returns a stream for requests, or NULL if the service is not listening. */
FILE *connect_to_job_service(void);
/* Writes `"name":"text",`, or nothing if `text` is NULL. */
void put_json_field(FILE *service, const char *name, const char *text);
/* Reads a response and returns its body, which is never freed. Returns NULL if the service is gone. */
char *read_response(FILE *service, int *status);

#endif
