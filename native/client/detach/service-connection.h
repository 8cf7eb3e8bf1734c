/* Starts the job service and talks to it. src/core/wire/job-frames.ts specifies the protocol. */
#ifndef DSH_SERVICE_CONNECTION_H
#define DSH_SERVICE_CONNECTION_H

#include "job-response.generated.h"
#include "link.h"
#include "private-directory.h"
#include "process/outcome.h"

/* Opens the user's job directory, or exits with an error. Call it before the functions below. */
int open_job_directory(enum missing_directory_action if_missing);
/* Returns false if that directory has since been deleted or moved. */
bool is_job_directory_in_place(void);
/* Starts the service unless it is running. Returns false and sets `outcome` on failure. */
bool start_job_service(struct outcome *outcome);
/* Opens a blocking connection. Returns false if the service is not listening. */
bool connect_to_job_service(struct link *service);
/* Closes the connection, and sets its descriptors to -1. */
void disconnect_from_job_service(struct link *service);
/* Sends a frame with these fields. An error shows only when the response is read. */
void send_to_job_service(struct link *service, uint8_t type, const struct buffer *fields);
/* Waits for a response, whose memory is never freed. Returns false if the service is gone. */
bool read_response(struct link *service, struct job_response *response);

#endif
