/*
 * GNU make starts a line without a shell if the line only calls a program. That can be seen: `echo -e 'a\tb'` is the
 * program echo then, not the shell's. make does not do it with our shell, so we must.
 */
#ifndef DSH_PLAIN_LINE_H
#define DSH_PLAIN_LINE_H

/* The program and its arguments, or NULL if the line needs a shell. */
char **split_plain_line(const char *line);

#endif
