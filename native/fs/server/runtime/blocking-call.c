/* Marks the periods in which another thread may borrow a worker's state. */
#include "blocking-call.h"

#include <errno.h>

#include "clock.h"

void begin_blocking_call(struct blocking_call *blocking_call)
{
	blocking_call->start_ms = now_ms();
}

int end_blocking_call(struct blocking_call *blocking_call, int result)
{
	int error = errno;
	pthread_mutex_lock(&blocking_call->lock);
	blocking_call->start_ms = 0;
	pthread_mutex_unlock(&blocking_call->lock);
	errno = error;
	return result;
}
