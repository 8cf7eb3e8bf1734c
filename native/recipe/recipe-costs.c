/* Interprets a recipe command's words, and reads and updates its entry in the runtime history. */
#include "recipe-costs.h"

#include <poll.h>

#include "clock.h"
#include "command-words.h"
#include "programs.h"
#include "signature.h"

enum {
	/*
	 * The CPU time from which a command is worth running remotely. For comparison, dispatching a command
	 * costs the local node 2 to 5 ms of CPU time, and also adds overhead on the remote node. A distant
	 * node needs more (src/core/placement/build-commands.ts).
	 */
	LONG_COST_MS_MIN = 20,
	/*
	 * The same threshold for a compilation. Any real compiler takes this long, and one tiny source file
	 * says nothing about the next.
	 */
	LONG_COMPILATION_MS_MIN = 5,
	/*
	 * The longest elapsed time of a short command. Beyond it, measuring a command costs next to nothing,
	 * and the user may see it running.
	 */
	SHORT_RUN_MS_MAX = 100,
	/*
	 * How long to wait for the first measurement of a signature. If it is still running then, the
	 * signature counts as long.
	 */
	MEASUREMENT_AGE_MS_MAX = 20,
	MEASUREMENT_POLL_MS = 2,
	/* The weight of earlier runs in the average CPU time, relative to a new one. */
	HISTORY_WEIGHT = 3,
};

struct recipe_traits find_recipe_traits(char *const argv[])
{
	struct recipe_traits traits = {0};
	bool has_option = false, has_source = false;
	for (struct command_words words = {.argv = argv}; next_word(&words);) {
		struct word word = words.word;
		enum program_kind kind =
			words.may_be_program ? classify_program_name(word.text, word.length) : PROGRAM_OTHER;
		traits.is_recursive |= delegates_work(kind);
		traits.uses_sccache |= kind == PROGRAM_SCCACHE;
		/* The second argument of a shell is `-c` too. */
		has_option |=
			is_word_in(word, "-c") &&
			classify_program_name(words.program.text, words.program.length) == PROGRAM_OTHER;
		has_source |= is_source_file(word);
	}
	traits.is_compilation = has_option && has_source;
	return traits;
}

uint64_t recipe_key(const struct build_context *context, char *const argv[], char *const environment[])
{
	/* Under another PATH, the same name may be another program, such as ccache instead of gcc. */
	const char *search_path = find_variable(environment, "PATH=");
	return context->project + recipe_signature(argv) + hash_text(search_path != NULL ? search_path : "");
}

enum recipe_cost recipe_cost(const struct history_entry *entry, struct recipe_traits traits)
{
	if (traits.is_recursive || entry->state == HISTORY_RECURSIVE)
		return COST_RECURSIVE;
	/* The CPU time of sccache's server cannot be measured. */
	if (traits.uses_sccache || entry->state == HISTORY_EMPTY)
		return COST_UNKNOWN;
	if (entry->state == HISTORY_MEASURING ||
	    entry->cpu_ms >= (traits.is_compilation ? LONG_COMPILATION_MS_MIN : LONG_COST_MS_MIN))
		return COST_LONG;
	return entry->state == HISTORY_MEASURED && entry->run_ms <= SHORT_RUN_MS_MAX ? COST_SHORT
	                                                                             : COST_UNKNOWN;
}

void await_first_measurement(struct history *history)
{
	while (history->entry.state == HISTORY_MEASURING &&
	       history_age_ms(&history->entry) < MEASUREMENT_AGE_MS_MAX) {
		poll(NULL, 0, MEASUREMENT_POLL_MS);
		history_reload(history);
	}
}

void record_run(struct history *history, bool has_succeeded, uint64_t cpu_ms, uint32_t run_ms)
{
	struct history_entry *entry = &history->entry;
	if (!history_reload(history) || entry->state == HISTORY_PINNED || entry->state == HISTORY_RECURSIVE)
		return;
	if (has_succeeded) {
		uint64_t weight = entry->state == HISTORY_MEASURED ? HISTORY_WEIGHT : 0;
		entry->cpu_ms = clamp_ms((weight * entry->cpu_ms + cpu_ms) / (weight + 1));
		entry->run_ms = run_ms > 0 ? run_ms : entry->run_ms;
		history_mark(history, HISTORY_MEASURED);
	} else if (entry->state == HISTORY_MEASURING) {
		history_mark(history, HISTORY_EMPTY);
	}
}
