/* The event loop's entry point for the file server's messages. */
#ifndef DSH_SERVER_MESSAGES_H
#define DSH_SERVER_MESSAGES_H

#include "remote-fs.h"
#include "wire/wire.h"

/* Runs a command after the earlier invalidations. The reserved ID 0 stands for namespace_pivot_root. */
void queue_control_command(struct remote_fs *fs, uint32_t id, const char *text);
/* Handles a message from the file server, as the message_handler (wire.h) for a struct remote_fs. */
bool handle_server_message(void *receiver, const struct message *message, const void *body);

#endif
