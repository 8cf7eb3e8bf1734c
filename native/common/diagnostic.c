/* Formats a message and writes it to stderr. */
#include "diagnostic.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static const char *prefix = "dsh";

void set_diagnostic_prefix(const char *name)
{
	prefix = name;
}

void print_diagnostic(const char *format, ...)
{
	char text[DIAGNOSTIC_BYTES_MAX];
	va_list values;
	size_t length = (size_t)snprintf(text, sizeof text, "%s: ", prefix);
	va_start(values, format);
	vsnprintf(text + length, sizeof text - length, format, values);
	va_end(values);
	length = strlen(text);
	text[length++] = '\n';
	/* Use a single write, because other processes share this stderr. musl's dprintf(3) uses several. */
	while (write(STDERR_FILENO, text, length) < 0 && errno == EINTR)
		continue;
}
