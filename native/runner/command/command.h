/*
 * A command, as decoded from a START frame. The specification is src/core/wire/command.ts. Strings are raw
 * bytes; only NUL is rejected, because no argument can contain one.
 */
#ifndef DSH_COMMAND_H
#define DSH_COMMAND_H

#include "command.generated.h"
#include "frame.h"

/* The most descriptors that a command gets. */
enum { COMMAND_ENDS_MAX = STREAM_COUNT + INHERITED_MAX };

/*
 * Decodes the payload of a START frame. Returns NULL on success, and otherwise a static error message.
 * In both cases, free the command with command_free afterward.
 *
 * In the result, each standard stream has only one kind, `environment` includes the overrides, and `coherence_ms`
 * is the barrier's timeout even if the barrier is conditional.
 */
const char *command_decode(const uint8_t *bytes, size_t length, struct command *command);
/* Frees the memory that command_decode allocated. */
void command_free(struct command *command);

#endif
