/* The thread that dispatches the agent's frames, and moves the data of all forwarded connections. */
#ifndef DSH_RELAY_THREAD_H
#define DSH_RELAY_THREAD_H

/* Starts serving the socket stream. `proc` is the node's /proc. The process exits when the stream closes. */
void start_relay_thread(int proc, int stream);

#endif
