/*
 * The client's side of the KEYS handshake (see keyboard.h). The client reads the terminal only when a remote
 * process is waiting for input.
 */
#include "keyboard.h"

#include <fcntl.h>
#include <unistd.h>

#include "descriptors.h"
#include "frame.h"

void keyboard_init(struct keyboard *keyboard, const struct stdio_setup *stdio,
                   const struct terminal *terminal)
{
	*keyboard = (struct keyboard){.terminal = -1, .input = -1, .watch_index = -1};
	keyboard->terminal_mask = stdio->terminals;
	if (!terminal->supplies_typed_input)
		return;
	/* A terminal other than stdin may be read only if it is the controlling terminal. */
	if (descriptor_mask_has(stdio->terminals, STDIN_FILENO))
		keyboard->terminal = STDIN_FILENO;
	else if (tcgetpgrp(terminal->descriptor) >= 0)
		keyboard->terminal = terminal->descriptor;
}

static bool is_canonical(const struct keyboard *keyboard, struct termios *modes)
{
	return tcgetattr(keyboard->terminal, modes) == 0 && (modes->c_lflag & ICANON) != 0;
}

void keyboard_handle_input_wanted(struct keyboard *keyboard)
{
	struct termios modes;
	/*
	 * In noncanonical mode, a program reads single keystrokes and is likely to read the next one too, so
	 * any KEYS frame from the runner permits forwarding. In canonical mode, a line is forwarded only if the
	 * client has announced that line with KEYS, and this frame is the runner's response.
	 */
	if (keyboard->terminal >= 0 && (keyboard->is_awaiting_runner || !is_canonical(keyboard, &modes)))
		keyboard->is_reader_waiting = true;
	keyboard->is_awaiting_runner = false;
}

void keyboard_reset(struct keyboard *keyboard)
{
	keyboard->is_awaiting_runner = keyboard->is_reader_waiting = false;
}

int keyboard_watch(struct keyboard *keyboard, struct watch_list *list)
{
	keyboard->watch_index = -1;
	if (keyboard->terminal < 0 || keyboard->is_awaiting_runner)
		return -1;
	if (is_in_background(keyboard->terminal))
		return FOREGROUND_POLL_MS;
	keyboard->watch_index = watch_add(list, keyboard->terminal, POLLIN);
	return -1;
}

static void open_input(struct keyboard *keyboard)
{
	enum descriptor_kind kind;
	if (keyboard->terminal == STDIN_FILENO)
		keyboard->input = stdio_reopen(STDIN_FILENO, &kind);
	else
		keyboard->input = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
}

/*
 * Reads typed input and sends it to the runner. In canonical mode, read(2) returns one line at a time, and 0
 * for the EOF character.
 */
static void forward_input(struct keyboard *keyboard, struct link *link)
{
	static uint8_t payload[1 + DATA_BYTES_MAX];
	struct termios modes;
	if (keyboard->input < 0)
		open_input(keyboard);
	payload[0] = KEYBOARD_STREAM;
	ssize_t length = read(keyboard->input, payload + 1, DATA_BYTES_MAX);
	if (length == 0 && is_canonical(keyboard, &modes)) {
		payload[1] = modes.c_cc[VEOF];
		length = 1;
	}
	if (length > 0)
		link_send(link, CLIENT_JOB, FRAME_DATA, payload, 1 + (size_t)length);
	keyboard->is_reader_waiting = false;
}

void keyboard_handle(struct keyboard *keyboard, const struct watch_list *list, struct link *link)
{
	if (!watch_is_ready(list, keyboard->watch_index) || keyboard->terminal < 0)
		return;
	/* The shell may have moved dsh to the background since the poll. */
	if (is_in_background(keyboard->terminal))
		return;
	if (!keyboard->is_reader_waiting) {
		keyboard->is_awaiting_runner = true;
		link_send(link, CLIENT_JOB, FRAME_KEYS, NULL, 0);
	} else if ((list->entries[keyboard->watch_index].revents & (POLLHUP | POLLERR | POLLNVAL)) != 0) {
		/* The terminal has hung up. A command that never reads from it keeps running. */
		for (uint8_t stream = 0; stream < STREAM_COUNT; stream += 1)
			if (descriptor_mask_has(keyboard->terminal_mask, stream))
				link_send_byte(link, CLIENT_JOB, FRAME_BROKEN, stream);
		keyboard_close(keyboard);
	} else
		forward_input(keyboard, link);
}

void keyboard_close(struct keyboard *keyboard)
{
	close_descriptor(&keyboard->input);
	keyboard->terminal = -1;
}
