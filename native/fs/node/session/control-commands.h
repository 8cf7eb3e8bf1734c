/* Control commands, with which the file server adds mounts and waits for invalidations. */
#ifndef DSH_CONTROL_COMMANDS_H
#define DSH_CONTROL_COMMANDS_H

#include "remote-fs.h"

/* Runs a command after the earlier invalidations. The reserved ID 0 stands for namespace_pivot_root. */
void queue_control_command(struct remote_fs *fs, uint32_t id, const char *text);

#endif
