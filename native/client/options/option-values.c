#include "options.h"

#include <ctype.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "diagnostic.h"
#include "memory.h"

/* The longest time of a 32-bit timer in ms, and the largest integer that JavaScript represents exactly. */
static const uint64_t duration_ms_max = 0x7fffffff;
static const uint64_t size_max = 0x1fffffffffffff;

void refuse(const char *format, ...)
{
	char text[COMPLAINT_BYTES_MAX];
	va_list values;
	va_start(values, format);
	vsnprintf(text, sizeof text, format, values);
	va_end(values);
	/* The message quotes arguments, and must remain one line. */
	for (char *next = text; *next != '\0'; next += 1)
		if (iscntrl((unsigned char)*next))
			*next = ' ';
	complain("%s", text);
	exit(EXIT_NOT_STARTED);
}

uint64_t read_count(const char *name, const char *text, uint64_t least, uint64_t most)
{
	size_t length = strspn(text, "0123456789");
	uint64_t count = strtoull(text, NULL, 10);
	if (length == 0 || text[length] != '\0' || count < least || count > most)
		refuse("%s %s: expected an integer from %ju to %ju", name, text, (uintmax_t)least,
		       (uintmax_t)most);
	return count;
}

/* A suffix of a number, and what it multiplies by. A list ends with the empty suffix. */
struct unit {
	const char *suffix;
	double factor;
};

/*
 * Parses a decimal number and the first of `units` that follows it, rounding up. Returns the text
 * after the unit, or NULL for an error. src/core/text/quantity.ts accepts the same syntax.
 */
static const char *parse_quantity(const char *text, const struct unit *unit, uint64_t most,
                                  uint64_t *quantity)
{
	char *rest;
	/* strtod(3) also takes signs, exponents and words. */
	const char *end = text + strspn(text, "0123456789.");
	double value = strtod(text, &rest);
	if (end == text || rest != end)
		return NULL;
	while (strncmp(end, unit->suffix, strlen(unit->suffix)) != 0)
		unit += 1;
	value *= unit->factor;
	if (value > (double)most || (unit->suffix[0] == '\0' && *end != '\0'))
		return NULL;
	*quantity = (uint64_t)value;
	*quantity += (double)*quantity < value ? 1 : 0;
	return end + strlen(unit->suffix);
}

uint64_t read_size(const char *name, const char *text)
{
	static const struct unit units[] = {{"K", 0x1p10}, {"M", 0x1p20}, {"G", 0x1p30},
	                                    {"T", 0x1p40}, {"k", 0x1p10}, {"m", 0x1p20},
	                                    {"g", 0x1p30}, {"t", 0x1p40}, {"", 1}};
	uint64_t bytes;
	const char *rest = parse_quantity(text, units, size_max, &bytes);
	bool is_size =
		rest != NULL && (*rest == '\0' || strcasecmp(rest, "B") == 0 || strcasecmp(rest, "iB") == 0);
	/* No program needs less than 1 MiB, so `50` lacks its letter. */
	if (!is_size || (bytes > 0 && bytes < 1 << 20))
		refuse("%s %s: expected a size of at least 1M, such as 512M or 1.5G", name, text);
	return bytes;
}

static bool parse_duration(const char *text, uint64_t *ms)
{
	static const struct unit units[] = {{"ms", 1},   {"s", 1e3},   {"m", 6e4},
	                                    {"h", 36e5}, {"d", 864e5}, {"", 1e3}};
	const char *rest = text;
	*ms = 0;
	do {
		uint64_t part;
		bool is_first = rest == text;
		rest = parse_quantity(rest, units, duration_ms_max, &part);
		/* In `1h30`, the 30 could be minutes or seconds. */
		if (rest == NULL || (!is_first && !isalpha((unsigned char)rest[-1])))
			return false;
		*ms += part;
	} while (*rest != '\0');
	return *ms <= duration_ms_max;
}

uint64_t read_duration(const char *name, const char *text)
{
	uint64_t ms;
	if (!parse_duration(text, &ms))
		refuse("%s %s: expected seconds such as 5 or 1.5, or 2m, 1h, up to 24d", name, text);
	return ms;
}

size_t read_choice(const char *name, const char *text, const char *const choices[])
{
	char expected[COMPLAINT_BYTES_MAX] = "";
	for (size_t i = 0; choices[i] != NULL; i += 1) {
		if (strcmp(text, choices[i]) == 0)
			return i;
		size_t length = strlen(expected);
		const char *separator = i == 0 ? "" : choices[i + 1] == NULL ? " or " : ", ";
		snprintf(expected + length, sizeof expected - length, "%s%s", separator, choices[i]);
	}
	refuse("%s %s: expected %s", name, text, expected);
}

void list_add(struct list *list, const char *value)
{
	list->values = reallocate(list->values, list->count + 1, sizeof value);
	list->values[list->count++] = value;
}

void read_nodes(const char *name, const char *text, struct list *list)
{
	size_t length = strlen(text);
	/* An empty name comes from an unset variable in a script, and must not mean "any node". */
	if (length == 0 || text[0] == ',' || text[length - 1] == ',' || strstr(text, ",,") != NULL)
		refuse("%s '%s': expected names of nodes", name, text);
	list_add(list, text);
}

char **shell_command(const char *text, char **words)
{
	static char shell[] = "/bin/sh", flag[] = "-c", name[] = "sh";
	size_t count = 0;
	while (words[count] != NULL)
		count += 1;
	char **command = allocate(count + 5, sizeof(char *));
	command[0] = shell;
	command[1] = flag;
	command[2] = (char *)text;
	command[3] = name;
	memcpy(command + 4, words, (count + 1) * sizeof(char *));
	return command;
}

const char *read_variable(const char *name)
{
	const char *value = getenv(name);
	return value == NULL || value[0] == '\0' ? NULL : value;
}

const struct options *hand_over(const struct options *given, char *words[], char *node)
{
	/* The runner is the parent there, and has a dsh beside it. */
	static const char own_dsh[] = "dsh=$(readlink /proc/$PPID/exe); exec \"${dsh%/*}/dsh\" \"$@\"";
	static struct options options;
	options = (struct options){
		.command = shell_command(own_dsh, words + 1),
		.is_independent = true,
		.is_quiet = given->is_quiet,
		.has_no_input = true,
		.terminal = TERMINAL_NEVER,
		.cpus = 1,
		.coherence = given->coherence,
		.coherence_ms = given->coherence_ms,
		.node_directories = given->node_directories,
		.shell = given->shell,
	};
	read_nodes("--detach", node, &options.only);
	/* The argument now ends at its `=`. */
	node[-1] = '\0';
	return &options;
}
