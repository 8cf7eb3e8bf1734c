/*
 * Detects whether a process is waiting for input from its terminal.
 *
 * The method is to read /proc/PID/syscall, which shows the system call in which a process is blocked. An
 * alternative would be to run the command as a background job, which the kernel stops when it reads the
 * terminal. But the command could detect that it is in the background, and programs such as pv and rsync would
 * then show no progress.
 */
#ifndef DSH_TERMINAL_READER_H
#define DSH_TERMINAL_READER_H

#include <stdbool.h>
#include <sys/types.h>

/*
 * Returns true if a descendant of `ancestor` is waiting for input from the terminal and no earlier input is
 * unread. `terminal` is the master.
 *
 * A process that cannot be inspected, such as sudo for an ordinary user, counts as waiting, because withholding
 * input from it is worse than consuming typeahead that was meant for the shell.
 */
bool has_terminal_reader(pid_t ancestor, int terminal);

#endif
