/*
 * Recognizes recipe commands that need no shell.
 *
 * GNU make executes such a command directly, and the difference is visible: `echo -e 'a\tb'` then runs the echo
 * program rather than the shell builtin. But make takes this shortcut only with its default SHELL, which
 * dsh-make replaces. So the recipe shell must take the shortcut itself.
 */
#ifndef DSH_SIMPLE_COMMAND_H
#define DSH_SIMPLE_COMMAND_H

/*
 * Splits a command into a NULL-terminated argument vector, which is never freed. Returns NULL if the command
 * needs a shell.
 */
char **split_simple_command(const char *command);

#endif
