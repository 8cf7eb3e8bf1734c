#include "keyboard.h"

#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "clock.h"
#include "job.h"
#include "frame.h"
#include "terminal-reader.h"
#include "endpoints.h"

enum {
	FIRST_PAUSE_MS = 1,
	/* Each look reads a few files in /proc for each process of the command. */
	LONGEST_PAUSE_MS = 256,
	/* For a key after one that was read by a process that we cannot see. */
	UNSEEN_PAUSE_MS = 16,
	/* stty reads the modes back, and complains if they are not those that it has set. */
	RECLAIM_MS = 100,
};

void keyboard_init(struct job *job, const struct command *command)
{
	struct keyboard *keyboard = &job->keyboard;
	int keys = job->terminal < 0 ? -1 : fcntl(job->terminal, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	sink_init(&keyboard->keys, keys, job->number, KEYBOARD_STREAM);
	keyboard->watched_keys = -1;
	keyboard->look_at_ms = keyboard->reclaim_at_ms = NEVER;
	keyboard->patience_ms = LONGEST_PAUSE_MS;
	memcpy(keyboard->modes, command->modes, sizeof keyboard->modes);
}

static void look_soon(struct keyboard *keyboard, int pause_ms)
{
	keyboard->pause_ms = FIRST_PAUSE_MS;
	keyboard->look_at_ms = now_ms() + pause_ms;
}

void keyboard_ask(struct keyboard *keyboard)
{
	keyboard->is_asked = true;
	look_soon(keyboard, 0);
}

/* A program reads single keys, so the terminal does not edit lines. */
static bool is_raw(const struct job *job)
{
	struct termios modes;
	return tcgetattr(job->terminal, &modes) == 0 && (modes.c_lflag & ICANON) == 0;
}

bool keyboard_type(struct job *job, struct link *link, const uint8_t *keys, size_t length)
{
	struct keyboard *keyboard = &job->keyboard;
	/* Answer before the client asks, so that the next key arrives without a question. */
	if (job->terminal >= 0 && is_raw(job)) {
		keyboard->is_asked = true;
		look_soon(keyboard, FIRST_PAUSE_MS);
	}
	return sink_data(&keyboard->keys, link, keys, length);
}

/* The terminal reports this like any change, and with it what it could not report before. */
static void reclaim(struct job *job)
{
	struct termios modes;
	job->keyboard.reclaim_at_ms = NEVER;
	if (job->terminal < 0 || tcgetattr(job->terminal, &modes) < 0)
		return;
	modes.c_lflag |= EXTPROC;
	tcsetattr(job->terminal, TCSANOW, &modes);
}

void keyboard_signal(struct keyboard *keyboard, int number)
{
	/* While the command was stopped, the shell has set its own modes. So tell the next ones in any case. */
	if (number == SIGCONT)
		memset(keyboard->modes, 0, sizeof keyboard->modes);
}

static void tell_modes(struct job *job, struct link *link)
{
	struct keyboard *keyboard = &job->keyboard;
	uint8_t bytes[TERMINAL_MODES_BYTES];
	struct termios modes;
	if (job->terminal < 0 || tcgetattr(job->terminal, &modes) < 0)
		return;
	if ((modes.c_lflag & EXTPROC) == 0)
		keyboard->reclaim_at_ms = now_ms() + RECLAIM_MS;
	modes.c_lflag |= EXTPROC;
	terminal_modes_write(&modes, bytes);
	if (memcmp(bytes, keyboard->modes, sizeof bytes) == 0)
		return;
	memcpy(keyboard->modes, bytes, sizeof bytes);
	link_send(link, job->number, FRAME_MODES, bytes, sizeof bytes);
	/* The client forgets its question, too. */
	keyboard->is_asked = false;
}

void keyboard_read_output(struct job *job, struct source *output, struct link *link)
{
	struct keyboard *keyboard = &job->keyboard;
	bool is_unclaimed = keyboard->reclaim_at_ms != NEVER;
	uint64_t window = output->window;
	do {
		output->has_new_modes = false;
		source_read(output, link);
		if (output->has_new_modes)
			tell_modes(job, link);
	} while (output->has_new_modes);
	if (!output->is_terminal || output->window == window)
		return;
	if (is_unclaimed)
		reclaim(job);
	/* A question is often shown just before a process waits for the answer. */
	if (keyboard->is_asked)
		look_soon(keyboard, FIRST_PAUSE_MS);
}

void keyboard_catch_up(struct job *job, struct link *link)
{
	for (int stream = 0; stream < STREAM_COUNT; stream += 1) {
		struct source *output = &job->outputs[stream];
		uint64_t window = 0;
		/* Until a read finds nothing. */
		while (output->is_terminal && source_is_waiting(output) && output->window != window) {
			window = output->window;
			keyboard_read_output(job, output, link);
		}
	}
}

static bool is_looking(const struct job *job)
{
	return job->keyboard.is_asked && job->terminal >= 0 && !job->verdict.is_known;
}

void keyboard_watch(struct job *job, struct watch_list *list)
{
	struct keyboard *keyboard = &job->keyboard;
	if (is_looking(job))
		list->wait_ms = shorter_wait_ms(list->wait_ms, ms_until(keyboard->look_at_ms));
	list->wait_ms = shorter_wait_ms(list->wait_ms, ms_until(keyboard->reclaim_at_ms));
	keyboard->watched_keys = sink_watch(&keyboard->keys, list);
}

static void look(struct job *job, struct link *link)
{
	struct keyboard *keyboard = &job->keyboard;
	bool has_reader = has_terminal_reader(job->supervisor, job->terminal);
	/*
	 * A busy game never waits for a key. `screen -r` leaves the reading to a process that is not the
	 * command's.
	 */
	if (has_reader || (keyboard->pause_ms >= keyboard->patience_ms && is_raw(job))) {
		keyboard->patience_ms = has_reader ? LONGEST_PAUSE_MS : UNSEEN_PAUSE_MS;
		keyboard->is_asked = false;
		if (keyboard->reclaim_at_ms != NEVER)
			reclaim(job);
		link_send(link, job->number, FRAME_KEYS, NULL, 0);
		return;
	}
	keyboard->look_at_ms = now_ms() + keyboard->pause_ms;
	if (keyboard->pause_ms < LONGEST_PAUSE_MS)
		keyboard->pause_ms *= 2;
}

void keyboard_handle(struct job *job, const struct watch_list *list, struct link *link)
{
	struct keyboard *keyboard = &job->keyboard;
	if (watch_has(list, keyboard->watched_keys))
		sink_write(&keyboard->keys, link);
	if (is_looking(job) && keyboard->look_at_ms <= now_ms())
		look(job, link);
	if (keyboard->reclaim_at_ms <= now_ms())
		reclaim(job);
}
