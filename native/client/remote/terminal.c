#include "terminal.h"

#include <unistd.h>

#include "frame.h"

enum { CONTROL_D = 4 };

/* The modes of a new pseudo-terminal on Linux. */
static const struct termios new_terminal = {
	.c_iflag = ICRNL | IXON,
	.c_oflag = OPOST | ONLCR,
	.c_cflag = B38400 | CS8 | CREAD,
	.c_lflag = ISIG | ICANON | ECHO | ECHOE | ECHOK | ECHOCTL | ECHOKE | IEXTEN,
	.c_cc = {[VINTR] = 3,
                 [VQUIT] = 28,
                 [VERASE] = 127,
                 [VKILL] = 21,
                 [VEOF] = 4,
                 [VMIN] = 1,
                 [VSTART] = 17,
                 [VSTOP] = 19,
                 [VSUSP] = 26,
                 [VREPRINT] = 18,
                 [VDISCARD] = 15,
                 [VWERASE] = 23,
                 [VLNEXT] = 22},
};

bool is_in_background(int terminal)
{
	pid_t foreground = tcgetpgrp(terminal);
	return foreground > 0 && foreground != getpgrp();
}

static bool adds_returns(const struct termios *modes)
{
	return (modes->c_oflag & OPOST) != 0 && (modes->c_oflag & ONLCR) != 0;
}

void terminal_plan(struct terminal *terminal, struct standard *standard, enum terminal_wish wish)
{
	struct termios modes;
	int own = standard->own_terminal;
	*terminal = (struct terminal){.descriptor = -1, .end_key = CONTROL_D};
	if (standard->terminals == 0 || own < 0)
		return;
	if (tcgetattr(own, &modes) < 0 || ioctl(own, TIOCGWINSZ, &terminal->window) < 0) {
		if (wish != TERMINAL_ALWAYS)
			standard->terminals = 0;
		return;
	}
	terminal->descriptor = own;
	terminal->has_keyboard = !standard_has(standard->terminals, STDIN_FILENO) || isatty(STDIN_FILENO);
	/* In the background, the modes are those that the shell's line editor has set for itself. */
	if (is_in_background(own))
		modes = new_terminal;
	if (modes.c_cc[VEOF] != 0)
		terminal->end_key = modes.c_cc[VEOF];
	terminal->adds_returns = adds_returns(&modes);
	/* The command's terminal leaves to ours what is typed. */
	modes.c_lflag &= ~(tcflag_t)EXTPROC;
	if (terminal->has_keyboard)
		modes.c_lflag |= EXTPROC;
	terminal_modes_write(&modes, terminal->modes);
}

void terminal_follow(struct terminal *terminal, const uint8_t *bytes)
{
	struct termios modes;
	if (terminal->descriptor < 0 || tcgetattr(terminal->descriptor, &modes) < 0)
		return;
	if (!terminal->is_changed)
		terminal->before = modes;
	terminal->is_changed = true;
	/* Ours may be that of another dsh, which decides who edits lines. */
	tcflag_t own = modes.c_lflag & EXTPROC;
	terminal_modes_read(bytes, &modes);
	modes.c_lflag = (modes.c_lflag & ~(tcflag_t)EXTPROC) | own;
	terminal->adds_returns = adds_returns(&modes);
	tcsetattr(terminal->descriptor, TCSANOW, &modes);
}

void terminal_restore(struct terminal *terminal)
{
	/* In the background, the modes are the shell's. */
	if (terminal->is_changed && !is_in_background(terminal->descriptor))
		tcsetattr(terminal->descriptor, TCSANOW, &terminal->before);
}
