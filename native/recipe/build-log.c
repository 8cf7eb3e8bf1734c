/* Writes each event with a single append, so that concurrent events do not mix. */
#include "build-log.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "clock.h"

enum { EVENT_BYTES_MAX = 8192 };

static bool append(int file, const char *line, size_t length)
{
	struct rlimit size;
	/* Beyond `ulimit -f`, a write would kill the process with SIGXFSZ. */
	return (fcntl(file, F_GET_SEALS) & (BUILD_LOG_SEALS | F_SEAL_GROW)) == BUILD_LOG_SEALS &&
	       getrlimit(RLIMIT_FSIZE, &size) == 0 &&
	       (rlim_t)lseek(file, 0, SEEK_END) + EVENT_BYTES_MAX < size.rlim_cur / 2 &&
	       write(file, line, length) > 0;
}

void log_build_event(const struct build_context *context, const char *format, ...)
{
	char line[EVENT_BYTES_MAX];
	va_list values;
	if (context->log_path[0] == '\0')
		return;
	size_t length = (size_t)snprintf(line, sizeof line, "%" PRId64 " %d ", now_ms(), getpid());
	va_start(values, format);
	vsnprintf(line + length, sizeof line - length, format, values);
	va_end(values);
	for (; line[length] != '\0'; length += 1)
		if (line[length] == '\n')
			line[length] = ' ';
	line[length++] = '\n';
	int file = open(context->log_path, O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (file < 0)
		return;
	append(file, line, length);
	close(file);
}
