/* Gives each straggler an entry in the runtime history. Other recipe commands get none, or they would flood it. */
#include "stragglers.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "recipe/command-words.h"
#include "history-location.h"
#include "recipe/signature.h"
#include "request/caller.h"

enum {
	STRAGGLER_FACTOR = 3,
	/* About three times the size of a typical source file. */
	LARGE_SOURCE_BYTES = 32 * 1024,
	/* Compilers are far slower, so measured stragglers come before guessed ones. */
	SOURCE_BYTES_PER_MS = 1024,
};

static bool open_entry(struct history *history, char *const argv[])
{
	return history_open(history, hash_command(argv, physical_directory()), false);
}

/* Guesses from the size of the first C or C++ source file that the command names. */
static uint32_t guess_straggler_ms(char *const argv[])
{
	for (struct command_words words = {.argv = argv}; next_word(&words);) {
		char path[PATH_MAX];
		struct stat status;
		if (!is_source_file(words.word))
			continue;
		snprintf(path, sizeof path, "%.*s", (int)words.word.length, words.word.text);
		if (stat(path, &status) == 0)
			return status.st_size < LARGE_SOURCE_BYTES
			               ? 0
			               : (uint32_t)(status.st_size / SOURCE_BYTES_PER_MS);
	}
	return 0;
}

uint32_t find_straggler_ms(char *const argv[])
{
	struct history history;
	bool is_measured = open_entry(&history, argv) && history.entry.cpu_ms > 0;
	return is_measured ? history.entry.cpu_ms : guess_straggler_ms(argv);
}

void record_straggler(char *const argv[], uint32_t cpu_ms, uint32_t average_cpu_ms)
{
	struct history history;
	bool is_straggler = average_cpu_ms > 0 && cpu_ms / STRAGGLER_FACTOR >= average_cpu_ms;
	if (!open_entry(&history, argv) || (!is_straggler && history.entry.state == HISTORY_EMPTY))
		return;
	history.entry.state = is_straggler ? HISTORY_MEASURED : HISTORY_EMPTY;
	history.entry.cpu_ms = cpu_ms;
	history_write(&history);
}
