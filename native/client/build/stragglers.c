/* Gives each straggler an entry in the runtime history. Other recipe commands get none, or they would flood it. */
#include "stragglers.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "recipe/command-words.h"
#include "recipe/signature.h"
#include "request/caller.h"

enum {
	STRAGGLER_FACTOR = 3,
	/* The size from which a source file suggests a straggler: about three times that of a typical one. */
	LARGE_SOURCE_BYTES = 32 * 1024,
	/*
	 * The compilation speed that a guess assumes. Compilers are far slower, so measured stragglers come
	 * before guessed ones.
	 */
	SOURCE_BYTES_PER_MS = 1024,
};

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

uint32_t find_straggler_ms(struct history *history, const char *history_path, char *const argv[])
{
	history_open_at(history, history_path, hash_command(argv, physical_directory()), false);
	return history->entry.cpu_ms > 0 ? history->entry.cpu_ms : guess_straggler_ms(argv);
}

void record_straggler(struct history *history, uint32_t cpu_ms, uint32_t average_cpu_ms)
{
	bool is_straggler = average_cpu_ms > 0 && cpu_ms / STRAGGLER_FACTOR >= average_cpu_ms;
	history->entry.cpu_ms = cpu_ms;
	if (is_straggler || history->entry.state != HISTORY_EMPTY)
		history_mark(history, is_straggler ? HISTORY_MEASURED : HISTORY_EMPTY);
}
