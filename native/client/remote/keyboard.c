#include "keyboard.h"

#include <fcntl.h>
#include <unistd.h>

#include "descriptors.h"
#include "frame.h"

void keyboard_open(struct keyboard *keyboard, const struct standard *standard,
                   const struct terminal *terminal)
{
	*keyboard = (struct keyboard){.terminal = -1, .input = -1, .watched = -1};
	keyboard->terminals = standard->terminals;
	if (!terminal->has_keyboard)
		return;
	/* If the terminal is not our input, we may read it only if it is our controlling terminal. */
	if (standard_has(standard->terminals, STDIN_FILENO))
		keyboard->terminal = STDIN_FILENO;
	else if (tcgetpgrp(terminal->descriptor) >= 0)
		keyboard->terminal = terminal->descriptor;
}

static bool is_line_edited(const struct keyboard *keyboard, struct termios *modes)
{
	return tcgetattr(keyboard->terminal, modes) == 0 && (modes->c_lflag & ICANON) != 0;
}

void keyboard_want(struct keyboard *keyboard)
{
	struct termios modes;
	/*
	 * A program that reads single keys is likely to want the next one, too. A line is passed on
	 * only if the node was asked when it was there.
	 */
	if (keyboard->terminal >= 0 && (keyboard->is_asked || !is_line_edited(keyboard, &modes)))
		keyboard->is_wanted = true;
	keyboard->is_asked = false;
}

void keyboard_ask_again(struct keyboard *keyboard)
{
	keyboard->is_asked = keyboard->is_wanted = false;
}

int keyboard_watch(struct keyboard *keyboard, struct watch_list *list)
{
	keyboard->watched = -1;
	if (keyboard->terminal < 0 || keyboard->is_asked)
		return -1;
	if (is_in_background(keyboard->terminal))
		return LOOK_AGAIN_MS;
	keyboard->watched = watch_add(list, keyboard->terminal, POLLIN);
	return -1;
}

static void open_input(struct keyboard *keyboard)
{
	enum descriptor_kind kind;
	if (keyboard->terminal == STDIN_FILENO)
		keyboard->input = standard_open(STDIN_FILENO, &kind);
	else
		keyboard->input = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
}

/* A terminal that edits lines gives one line at a time, and nothing for the key that ends the input. */
static void read_keys(struct keyboard *keyboard, struct link *link)
{
	static uint8_t payload[1 + DATA_BYTES_MAX];
	struct termios modes;
	if (keyboard->input < 0)
		open_input(keyboard);
	payload[0] = KEYBOARD_STREAM;
	ssize_t length = read(keyboard->input, payload + 1, DATA_BYTES_MAX);
	if (length == 0 && is_line_edited(keyboard, &modes)) {
		payload[1] = modes.c_cc[VEOF];
		length = 1;
	}
	if (length > 0)
		link_send(link, CLIENT_JOB, FRAME_DATA, payload, 1 + (size_t)length);
	keyboard->is_wanted = false;
}

void keyboard_handle(struct keyboard *keyboard, const struct watch_list *list, struct link *link)
{
	if (!watch_has(list, keyboard->watched) || keyboard->terminal < 0)
		return;
	/* The shell may have put us into the background since. */
	if (is_in_background(keyboard->terminal))
		return;
	if (!keyboard->is_wanted) {
		keyboard->is_asked = true;
		link_send(link, CLIENT_JOB, FRAME_KEYS, NULL, 0);
	} else if ((list->entries[keyboard->watched].revents & (POLLHUP | POLLERR | POLLNVAL)) != 0) {
		/* Our terminal was closed. A command that never reads from it goes on. */
		for (uint8_t stream = 0; stream < STREAM_COUNT; stream += 1)
			if (standard_has(keyboard->terminals, stream))
				link_send_byte(link, CLIENT_JOB, FRAME_BROKEN, stream);
		keyboard_close(keyboard);
	} else
		read_keys(keyboard, link);
}

void keyboard_close(struct keyboard *keyboard)
{
	close_descriptor(&keyboard->input);
	keyboard->terminal = -1;
}
