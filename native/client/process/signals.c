/* Blocks, reads and re-raises signals. */
#include "signals.h"

#include <stddef.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <time.h>
#include <unistd.h>

#include "frame.h"
#include "signal-set.h"
#include "sigterm-order.h"

static const int watched_signals[] = {
	SIGHUP,  SIGINT,  SIGQUIT, SIGTRAP,   SIGABRT, SIGUSR1,  SIGUSR2, SIGALRM, SIGTERM, SIGTSTP,
	SIGCONT, SIGXCPU, SIGXFSZ, SIGVTALRM, SIGPROF, SIGWINCH, SIGIO,   SIGPWR,  SIGSYS,  SIGSTKFLT,
};

bool is_signal_ignored(int number)
{
	struct sigaction action;
	return sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN;
}

bool signals_block(struct signals *signals)
{
	sigset_t blocked;
	sigemptyset(&signals->watched);
	for (size_t i = 0; i < sizeof watched_signals / sizeof watched_signals[0]; i += 1)
		if (!is_signal_ignored(watched_signals[i]))
			sigaddset(&signals->watched, watched_signals[i]);
	blocked = signals->watched;
	sigaddset(&blocked, SIGPIPE);
	sigprocmask(SIG_BLOCK, &blocked, &signals->original_mask);
	signals->descriptor = signalfd(-1, &signals->watched, SFD_CLOEXEC | SFD_NONBLOCK);
	return signals->descriptor >= 0;
}

int signals_next(const struct signals *signals)
{
	struct signalfd_siginfo info;
	if (read(signals->descriptor, &info, sizeof info) != sizeof info)
		return 0;
	if (info.ssi_signo == SIGTERM && info.ssi_code == SI_QUEUE &&
	    info.ssi_int == TERMINATION_SIGNAL_VALUE)
		return CANCEL_SIGNAL;
	return (int)info.ssi_signo;
}

bool discard_pending_signal(int number)
{
	return sigtimedwait(SIGNAL_SET(number), NULL, &(struct timespec){0}) == number;
}

void signals_unblock(struct signals *signals)
{
	/* A failed write may have raised SIGPIPE, and its error has already been handled. */
	discard_pending_signal(SIGPIPE);
	close(signals->descriptor);
	sigprocmask(SIG_SETMASK, &signals->original_mask, NULL);
}

bool stop_by_signal(int number, bool stops_whole_group)
{
	sigset_t previous_mask;
	bool is_terminal_stop_signal = number == SIGTSTP || number == SIGTTIN || number == SIGTTOU;
	if (!is_terminal_stop_signal)
		number = SIGSTOP;
	sigprocmask(SIG_UNBLOCK, SIGNAL_SET(number), &previous_mask);
	kill(stops_whole_group && number == SIGTSTP ? 0 : getpid(), number);
	sigprocmask(SIG_SETMASK, &previous_mask, NULL);
	/* Consume the SIGCONT, so that it is not delivered again through the signalfd. */
	return discard_pending_signal(SIGCONT);
}

_Noreturn void die_by_signal(int number)
{
	/*
	 * Suppress the core dump. A core size limit of 0 would not be enough, because a pipe handler in
	 * core_pattern still gets the dump.
	 */
	prctl(PR_SET_DUMPABLE, 0);
	signal(number, SIG_DFL);
	sigprocmask(SIG_UNBLOCK, SIGNAL_SET(number), NULL);
	kill(getpid(), number);
	/* Reached only if the signal's default action does not terminate the process. */
	_exit(128 + number);
}
