/* The event loop's entry point for the file server's messages. */
#ifndef DSH_SERVER_MESSAGES_H
#define DSH_SERVER_MESSAGES_H

#include "wire/wire.h"

/* The message_handler (wire.h) for a struct remote_fs. */
bool handle_server_message(void *receiver, const struct message *message, const void *body);

#endif
