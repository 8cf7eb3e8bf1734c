/* Splits a recipe command as the build hook does, and reads the files that it may run. */
#include "recipe-facts.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "command-paths.h"
#include "descriptors.h"
#include "frame.h"
#include "path-search.h"
#include "recipe/command-words.h"
#include "recipe/programs.h"

enum {
	/*
	 * How many words are tried as programs. In `nice -n 5 sh script`, the script is the fourth word that
	 * may be a program.
	 */
	CANDIDATES_MAX = 4,
	FIRST_READ_BYTES = 256,
};

static enum word_role find_role(const struct command_words *words)
{
	struct word word = words->word;
	if (words->may_be_program && classify_program_name(word.text, word.length) == PROGRAM_ISOLATOR)
		return WORD_ROLE_ISOLATOR;
	if (words->is_redirected)
		return WORD_ROLE_REDIRECTED;
	if (words->program.length == 0)
		return WORD_ROLE_PREFIX;
	return word.text == words->program.text ? WORD_ROLE_PROGRAM : WORD_ROLE_ARGUMENT;
}

static void put_words(struct buffer *buffer, char *const argv[])
{
	size_t field = open_field(buffer, REQUEST_TAG_WORDS);
	for (struct command_words words = {.argv = argv}; next_word(&words);) {
		buffer_append(buffer, &(uint8_t){(uint8_t)find_role(&words)}, 1);
		buffer_append(buffer, words.word.text, words.word.length);
		buffer_append(buffer, " ", 1);
	}
	close_field(buffer, field);
}

/* Appends the start of a script or a response file. A binary ends at its first NUL. */
static void put_script(struct buffer *buffer, const char *path)
{
	static char text[65536];
	struct stat status;
	/* Even opening a pipe or a device has effects. */
	if (stat(path, &status) < 0 || !S_ISREG(status.st_mode))
		return;
	if (strlen(read_small_file(AT_FDCWD, path, text, FIRST_READ_BYTES + 1)) == FIRST_READ_BYTES)
		read_small_file(AT_FDCWD, path, text, sizeof text);
	if (buffer_length(buffer) > FRAME_PAYLOAD_BYTES_MAX / 2)
		put_request_has_omitted_scripts(buffer, true);
	else
		put_request_scripts(buffer, text);
}

/* Tries each place where the command may find `name`. `entered` is where its `cd` commands may have gone. */
static void put_scripts(struct buffer *buffer, const char *name, const char *entered)
{
	char path[2 * PATH_MAX];
	const char *file = name + (name[0] == '@');
	put_script(buffer, file);
	snprintf(path, sizeof path, "%s%s", entered, file);
	if (entered[0] != '\0')
		put_script(buffer, path);
	if (strchr(name, '/') == NULL && find_executable(name, getenv("PATH"), path))
		put_script(buffer, path);
}

static void put_files(struct buffer *buffer, char *const argv[], const char *directory)
{
	char name[PATH_MAX], entered[PATH_MAX] = "";
	int candidate_count = 0;
	for (struct command_words words = {.argv = argv}; next_word(&words);) {
		struct word word = words.word;
		bool is_program = word.text == words.program.text;
		snprintf(name, sizeof name, "%.*s", (int)word.length, word.text);
		if (strncmp(name, "-D", 2) != 0)
			put_path_facts(buffer, PATH_SOURCE_WORD, name, directory);
		if (!is_program && is_word_in(words.program, "cd")) {
			size_t length = name[0] == '/' ? 0 : strlen(entered);
			snprintf(entered + length, sizeof entered - length, "%.*s/", (int)word.length,
			         word.text);
		}
		candidate_count = is_program ? 1 : candidate_count + words.may_be_program;
		bool is_candidate = words.may_be_program && candidate_count <= CANDIDATES_MAX &&
		                    !is_word_in(word, "/bin/sh set cd echo printf test trap rm mv");
		if (name[0] == '@' || is_candidate)
			put_scripts(buffer, name, entered);
	}
}

void put_recipe_facts(struct buffer *buffer, char *const argv[], const char *directory)
{
	int bytes = 0;
	struct stat status;
	put_words(buffer, argv);
	put_files(buffer, argv, directory);
	if (ioctl(STDIN_FILENO, FIONREAD, &bytes) == 0 && bytes != 0)
		put_request_has_unread_stdin(buffer,
		                             fstat(STDIN_FILENO, &status) < 0 || !S_ISREG(status.st_mode));
}
