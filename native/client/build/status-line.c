/* Draws the status line with VT100 sequences. Each update is one write that leaves the cursor where it was. */
#include "status-line.h"

#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "options/option-values.h"

#define SAVE_CURSOR "\0337"
#define RESTORE_CURSOR "\0338"
#define RESET_REGION SAVE_CURSOR "\033[r" RESTORE_CURSOR
/*
 * The sequence that ensures that there is a row below the cursor, and erases all such rows. A resize may have
 * moved the line there.
 */
#define CLEAR_BELOW "\033D" SAVE_CURSOR "\r\033[m\033[J" RESTORE_CURSOR "\033[A"
/*
 * The format that draws the line. It takes the last row of the region, the row of the line, and its text,
 * which is drawn without wrapping.
 */
#define DRAW_FORMAT \
	SAVE_CURSOR "\033[1;%dr\033[%d;1H\033[m\033[2K\033[?7l\033[7m%s\033[m\033[?7h" RESTORE_CURSOR

enum { ROWS_MIN = 4, TEXT_BYTES = 1024 };

static char current_text[TEXT_BYTES];
/* The terminal's size when the line was drawn, or zeros if it is hidden. */
static struct winsize drawn_size;
/*
 * True if the line has been drawn and not erased yet. It stays true while a full-screen program runs, because
 * that restores the old screen when it exits.
 */
static bool needs_erasing;

struct winsize terminal_size(void)
{
	struct winsize size = {0};
	ioctl(STDERR_FILENO, TIOCGWINSZ, &size);
	return size;
}

/*
 * Returns whether a program such as a pager, an editor or `make menuconfig` is using the terminal. Such a
 * program turns line editing off, and needs the whole screen.
 */
static bool has_interactive_program(void)
{
	struct termios modes;
	return tcgetattr(STDERR_FILENO, &modes) < 0 || (modes.c_lflag & ICANON) == 0;
}

static bool is_enabled(void)
{
	const char *type = getenv_nonempty("TERM");
	return type != NULL && strcmp(type, "dumb") != 0 && terminal_size().ws_row >= ROWS_MIN;
}

static bool is_in_foreground(void)
{
	return tcgetpgrp(STDERR_FILENO) == getpgrp();
}

void set_status_line(const char *text)
{
	snprintf(current_text, sizeof current_text, "%s", text);
	refresh_status_line();
}

void refresh_status_line(void)
{
	char sequence[2 * TEXT_BYTES];
	struct winsize size = terminal_size();
	if (current_text[0] == '\0' || !is_enabled() || !is_in_foreground() || has_interactive_program()) {
		hide_status_line();
		return;
	}
	bool has_row = size.ws_row == drawn_size.ws_row && size.ws_col == drawn_size.ws_col;
	snprintf(sequence, sizeof sequence, "%s" DRAW_FORMAT, has_row ? "" : RESET_REGION CLEAR_BELOW,
	         size.ws_row - 1, size.ws_row, current_text);
	fputs(sequence, stderr);
	drawn_size = size;
	needs_erasing = true;
}

void hide_status_line(void)
{
	bool is_screen_taken = has_interactive_program() && is_in_foreground();
	if (is_screen_taken && drawn_size.ws_row != 0) {
		fputs(RESET_REGION, stderr);
		/* The program has drawn its first screen into the smaller region, so make it redraw. */
		kill(0, SIGWINCH);
	} else if (!is_screen_taken && needs_erasing) {
		restore_terminal();
	}
	needs_erasing &= is_screen_taken;
	drawn_size = (struct winsize){0};
}

void restore_terminal(void)
{
	if (is_enabled())
		fputs(RESET_REGION CLEAR_BELOW, stderr);
}
