/* Moves data between the streams' sockets and packets. */
#ifndef DSH_STREAMS_H
#define DSH_STREAMS_H

#include "transport.h"

/* Adds the stream that a PACKET_OPEN describes, which takes ownership of `socket`. */
struct stream *add_stream(struct transport *self, const struct packet *open, int socket);
/* Returns the open stream with this number, or NULL. */
struct stream *find_stream(const struct transport *self, uint32_t number);
/* Adds the streams' descriptors to the watch list. */
void watch_streams(struct transport *self);
/* Handles a DATA, CREDIT or CLOSE packet. Returns false on a protocol violation. */
bool deliver_packet(struct transport *self, const struct packet *packet);
/* Handles the events in the watch list, and turns as much input into packets as the window allows. */
void serve_streams(struct transport *self);

#endif
