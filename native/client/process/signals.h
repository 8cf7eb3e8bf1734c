/*
 * The client's signal handling. It blocks signals and reads them from a signalfd, so that they can be forwarded
 * to the command. If a signal stops or kills the command, the client raises the same signal on itself.
 */
#ifndef DSH_SIGNALS_H
#define DSH_SIGNALS_H

#include <signal.h>
#include <stdbool.h>

/* The signals that dsh has blocked in order to forward them. */
struct signals {
	/* A signalfd, which is readable while a signal is pending. */
	int descriptor;
	/* The signals that the signalfd delivers. */
	sigset_t watched;
	sigset_t original_mask;
};

/*
 * Blocks the signals that should be forwarded to the command. Signals that the caller ignores stay ignored.
 *
 * These signals are not touched:
 * - SIGCHLD and SIGURG, which a command ignores by default;
 * - SIGSEGV, SIGBUS, SIGFPE and SIGILL, because handling them would hide a bug in dsh;
 * - SIGTTIN and SIGTTOU, which stop this process like any other.
 *
 * SIGPIPE is blocked but not watched, so writes fail with EPIPE instead. Returns false and sets errno if the
 * signalfd cannot be created.
 */
bool signals_block(struct signals *signals);
/*
 * Dequeues and returns the next pending signal, or 0 if there is none. The SIGTERM with which another dsh
 * terminates the enclosing job is returned as CANCEL_SIGNAL.
 */
int signals_next(const struct signals *signals);
/* Restores the caller's signal mask. Pending signals take effect now, except SIGPIPE. */
void signals_unblock(struct signals *signals);
/* Returns whether this process ignores a signal. */
bool is_signal_ignored(int number);
/* Discards a blocked signal if it is pending, and returns whether it was. */
bool discard_pending_signal(int number);

/*
 * Stops this process. The signal is `number` if that is SIGTSTP, SIGTTIN or SIGTTOU, and SIGSTOP otherwise. If
 * `stops_whole_group` is set, SIGTSTP goes to the whole process group, as it does after ^Z. Returns true once
 * this process is continued.
 *
 * The kernel discards SIGTSTP, SIGTTIN and SIGTTOU in an orphaned process group (as in `xterm -e dsh vim`),
 * because no shell could continue the group. In that case the function returns false at once.
 */
bool stop_by_signal(int number, bool stops_whole_group);
/*
 * Terminates this process with the signal `number`. No core is dumped, because the dump would show dsh's memory
 * rather than the command's.
 */
_Noreturn void die_by_signal(int number);

#endif
