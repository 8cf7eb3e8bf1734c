/* Parses and validates counts, sizes, durations, choices and node lists. */
#include "option-values.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "constants.generated.h"
#include "diagnostic.h"

/* The largest size in bytes, which is the largest integer that JavaScript represents exactly. */
static const uint64_t size_max = 0x1fffffffffffff;

void usage_error(const char *format, ...)
{
	char text[DIAGNOSTIC_BYTES_MAX];
	va_list values;
	va_start(values, format);
	vsnprintf(text, sizeof text, format, values);
	va_end(values);
	/* The message may quote arguments, but must stay on one line. */
	for (char *next = text; *next != '\0'; next += 1)
		if (iscntrl((unsigned char)*next))
			*next = ' ';
	print_diagnostic("%s", text);
	exit(EXIT_NOT_STARTED);
}

void print_version(const char *program)
{
	exit(printf("%s " DSH_VERSION "\n", program) < 0 || fflush(stdout) != 0 ? EXIT_NOT_STARTED : 0);
}

uint64_t parse_count(const char *name, const char *text, uint64_t minimum, uint64_t maximum)
{
	size_t length = strspn(text, "0123456789");
	uint64_t count = strtoull(text, NULL, 10);
	if (length == 0 || text[length] != '\0' || count < minimum || count > maximum)
		usage_error("%s %s: expected an integer from %ju to %ju", name, text, (uintmax_t)minimum,
		            (uintmax_t)maximum);
	return count;
}

/* A unit suffix and its multiplier. A list of units ends with the empty suffix. */
struct unit {
	const char *suffix;
	double factor;
};

/*
 * Parses a decimal number followed by a unit suffix. `unit` points to the list of allowed units. Stores the
 * number times the unit's factor, rounded up, in `*quantity`. Returns the text after the suffix, or NULL on an
 * error. src/core/text/quantity.ts accepts the same syntax.
 */
static const char *parse_quantity(const char *text, const struct unit *unit, uint64_t maximum,
                                  uint64_t *quantity)
{
	char *rest;
	/* strtod(3) would also accept signs, exponents and names such as "inf". */
	const char *end = text + strspn(text, "0123456789.");
	double value = strtod(text, &rest);
	if (end == text || rest != end)
		return NULL;
	while (strncmp(end, unit->suffix, strlen(unit->suffix)) != 0)
		unit += 1;
	value *= unit->factor;
	if (value > (double)maximum || (unit->suffix[0] == '\0' && *end != '\0'))
		return NULL;
	*quantity = (uint64_t)value;
	*quantity += (double)*quantity < value ? 1 : 0;
	return end + strlen(unit->suffix);
}

uint64_t parse_size(const char *name, const char *text)
{
	static const struct unit units[] = {{"K", 0x1p10}, {"M", 0x1p20}, {"G", 0x1p30},
	                                    {"T", 0x1p40}, {"k", 0x1p10}, {"m", 0x1p20},
	                                    {"g", 0x1p30}, {"t", 0x1p40}, {"", 1}};
	uint64_t bytes;
	const char *rest = parse_quantity(text, units, size_max, &bytes);
	bool is_size =
		rest != NULL && (*rest == '\0' || strcasecmp(rest, "B") == 0 || strcasecmp(rest, "iB") == 0);
	/* No program needs less than 1 MiB, so a value such as `50` must be missing its unit. */
	if (!is_size || (bytes > 0 && bytes < SIZE_BYTES_MIN))
		usage_error("%s %s: expected a size of at least 1M, such as 512M or 1.5G", name, text);
	return bytes;
}

uint64_t parse_millicpus(const char *name, const char *text)
{
	char *rest;
	double cpus = strtod(text, &rest);
	bool is_decimal = rest != text && *rest == '\0' && text[strspn(text, "0123456789.")] == '\0';
	if (!is_decimal || cpus > CPUS_MAX || (cpus > 0 && cpus * MILLICPUS_PER_CPU < 1))
		usage_error("%s %s: expected 0, or a number from 0.001 to %d", name, text, CPUS_MAX);
	return (uint64_t)(cpus * MILLICPUS_PER_CPU + 0.5);
}

static bool try_parse_duration(const char *text, uint64_t *ms)
{
	static const struct unit units[] = {{"ms", 1},   {"s", 1e3},   {"m", 6e4},
	                                    {"h", 36e5}, {"d", 864e5}, {"", 1e3}};
	const char *rest = text;
	*ms = 0;
	do {
		uint64_t part;
		bool is_first = rest == text;
		rest = parse_quantity(rest, units, DURATION_MS_MAX, &part);
		/*
		 * Only a lone number may omit its unit, because in `1h30` the 30 could be minutes or seconds.
		 */
		if (rest == NULL || (!is_first && !isalpha((unsigned char)rest[-1])))
			return false;
		*ms += part;
	} while (*rest != '\0');
	return *ms <= DURATION_MS_MAX;
}

uint64_t parse_duration(const char *name, const char *text)
{
	uint64_t ms;
	if (!try_parse_duration(text, &ms))
		usage_error("%s %s: expected seconds such as 5 or 1.5, or 2m, 1h, up to 24d", name, text);
	return ms;
}

uint64_t parse_lease(const char *name, const char *text)
{
	uint64_t ms;
	if (!try_parse_duration(text, &ms) || ms < 1000)
		usage_error("%s %s: expected a duration from 1s to 24d, such as 30, 10m or 12h", name, text);
	return ms;
}

unsigned parse_choice(const char *name, const char *text, const char *const choices[])
{
	char expected[DIAGNOSTIC_BYTES_MAX] = "";
	for (unsigned i = 0; choices[i] != NULL; i += 1) {
		if (strcmp(text, choices[i]) == 0)
			return i;
		size_t length = strlen(expected);
		const char *separator = i == 0 ? "" : choices[i + 1] == NULL ? " or " : ", ";
		snprintf(expected + length, sizeof expected - length, "%s%s", separator, choices[i]);
	}
	usage_error("%s %s: expected %s", name, text, expected);
}

const char *check_nodes(const char *name, const char *text)
{
	size_t length = strlen(text);
	/* An empty name usually comes from an unset variable in a script, and must not mean "any node". */
	if (length == 0 || text[0] == ',' || text[length - 1] == ',' || strstr(text, ",,") != NULL)
		usage_error("%s '%s': expected node names", name, text);
	return text;
}

const char *getenv_nonempty(const char *name)
{
	const char *value = getenv(name);
	return value == NULL || value[0] == '\0' ? NULL : value;
}

bool getenv_boolean(const char *name)
{
	/* False and true alternate. src/core/text/boolean.ts accepts the same syntax. */
	static const char *const words[] = {"0", "1", "false", "true", "no", "yes", "off", "on", "", NULL};
	const char *text = getenv(name) != NULL ? getenv(name) : "";
	size_t length = strlen(text);
	while (length > 0 && isblank((unsigned char)text[length - 1]))
		length -= 1;
	for (int i = 0; words[i] != NULL; i += 1)
		if (strlen(words[i]) == length && strncasecmp(text, words[i], length) == 0)
			return i % 2 == 1;
	usage_error("%s %s: expected 1, true, yes or on, or 0, false, no or off", name, text);
}
