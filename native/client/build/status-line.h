/*
 * The status line, on the last row of the terminal on stderr. The other rows form a scrolling region, so the build
 * writes to the real terminal, and its output reaches the scrollback unchanged.
 */
#ifndef DSH_STATUS_LINE_H
#define DSH_STATUS_LINE_H

#include <sys/ioctl.h>

/* Returns the size of the terminal, or zeros if it is unknown. */
struct winsize terminal_size(void);
/* Replaces the text, and refreshes the line. */
void set_status_line(const char *text);
/* Draws the line, unless the build is in the background or an interactive program is using the terminal. */
void refresh_status_line(void);
/* Erases the line, and gives its row back. */
void hide_status_line(void);
/* Erases a line that another process may have drawn, and gives its row back. */
void restore_terminal(void);

#endif
