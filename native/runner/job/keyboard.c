/* Forwards keystrokes to a command's terminal on demand, and reports terminal mode changes to the client. */
#include "keyboard.h"

#include <signal.h>
#include <string.h>

#include "clock.h"
#include "descriptors.h"
#include "job.h"
#include "frame.h"
#include "terminal-reader.h"

enum {
	POLL_INTERVAL_MIN_MS = 1,
	/*
	 * The longest interval between polls. Polling backs off, because each poll reads several files in
	 * /proc per process.
	 */
	POLL_INTERVAL_MAX_MS = 256,
	/*
	 * The value of `reader_wait_ms` after the runner has responded to a KEYS request without seeing any
	 * process read the terminal. The input then probably goes to a process that polling cannot detect, so
	 * it is not worth polling for long before responding to the next request.
	 */
	HIDDEN_READER_WAIT_MS = 16,
	/*
	 * The delay before EXTPROC is restored. The delay is needed because stty reads the modes back, and
	 * fails if they differ from the modes that it set.
	 */
	EXTPROC_RESTORE_MS = 100,
};

void keyboard_init(struct job *job, const struct command *command)
{
	struct keyboard *keyboard = &job->keyboard;
	int descriptor = job->terminal < 0 ? -1 : duplicate_above_stderr(job->terminal);
	sink_init(&keyboard->keystroke_sink, descriptor, job->number, KEYBOARD_STREAM);
	keyboard->next_poll_ms = keyboard->restore_extproc_at_ms = NEVER;
	keyboard->reader_wait_ms = POLL_INTERVAL_MAX_MS;
	if (command->has_modes)
		memcpy(keyboard->modes, command->modes.bytes, sizeof keyboard->modes);
}

/* Schedules the next poll for a terminal reader after `delay_ms`, and resets the backoff. */
static void restart_polling(struct keyboard *keyboard, int delay_ms)
{
	keyboard->has_keys_request = true;
	keyboard->poll_interval_ms = POLL_INTERVAL_MIN_MS;
	keyboard->next_poll_ms = now_ms() + delay_ms;
}

void keyboard_handle_input_available(struct keyboard *keyboard)
{
	restart_polling(keyboard, 0);
}

/* Returns true if the terminal is in noncanonical mode, in which programs read single keys. */
static bool is_raw(const struct job *job)
{
	struct termios modes;
	return tcgetattr(job->terminal, &modes) == 0 && (modes.c_lflag & ICANON) == 0;
}

bool keyboard_write(struct job *job, struct link *link, const uint8_t *keystrokes, size_t length)
{
	struct keyboard *keyboard = &job->keyboard;
	/*
	 * Start polling without waiting for the client's next request, so that the next keystroke can be sent
	 * without a round trip.
	 */
	if (is_raw(job))
		restart_polling(keyboard, POLL_INTERVAL_MIN_MS);
	return sink_handle_data(&keyboard->keystroke_sink, link, keystrokes, length);
}

/*
 * Sets EXTPROC again. The terminal reports this as a mode change, so the runner also learns of any changes that
 * went unreported while the flag was clear.
 */
static void restore_extproc(struct job *job)
{
	struct termios modes;
	job->keyboard.restore_extproc_at_ms = NEVER;
	if (job->terminal < 0 || tcgetattr(job->terminal, &modes) < 0)
		return;
	modes.c_lflag |= EXTPROC;
	tcsetattr(job->terminal, TCSANOW, &modes);
}

void keyboard_handle_signal(struct keyboard *keyboard, int number)
{
	/*
	 * While the command was stopped, the local shell set its own modes on the client's terminal. Clear the
	 * recorded modes, so that the command's modes are sent again even if they have not changed.
	 */
	if (number == SIGCONT)
		memset(keyboard->modes, 0, sizeof keyboard->modes);
}

static void send_modes(struct job *job, struct link *link)
{
	struct keyboard *keyboard = &job->keyboard;
	uint8_t bytes[TERMINAL_MODES_BYTES];
	struct termios modes;
	if (job->terminal < 0 || tcgetattr(job->terminal, &modes) < 0)
		return;
	if ((modes.c_lflag & EXTPROC) == 0)
		keyboard->restore_extproc_at_ms = now_ms() + EXTPROC_RESTORE_MS;
	modes.c_lflag |= EXTPROC;
	terminal_modes_write(&modes, bytes);
	if (memcmp(bytes, keyboard->modes, sizeof bytes) == 0)
		return;
	memcpy(keyboard->modes, bytes, sizeof bytes);
	link_send(link, job->number, FRAME_MODES, bytes, sizeof bytes);
	/*
	 * When the client receives MODES, it considers its KEYS request canceled, so the runner does the same.
	 */
	keyboard->has_keys_request = false;
}

/* Sends the modes if they have changed, but not before the output that was spooled. Returns true if it has. */
static bool send_new_modes(struct job *job, struct source *output, struct link *link)
{
	if (!output->has_new_modes || spool_length(&output->spool) > 0)
		return false;
	output->has_new_modes = false;
	send_modes(job, link);
	return true;
}

void relay_output_and_modes(struct job *job, struct source *output, struct link *link)
{
	struct keyboard *keyboard = &job->keyboard;
	bool lacks_extproc = keyboard->restore_extproc_at_ms != NEVER;
	/* Relaying output uses up flow control credit, so unchanged credit means that there was no output. */
	uint64_t previous_credit_bytes = output->credit_bytes;
	bool has_sent_modes;
	do {
		source_read(output, link);
		has_sent_modes = send_new_modes(job, output, link);
	} while (has_sent_modes && source_should_poll(output));
	if (!output->is_terminal || output->credit_bytes == previous_credit_bytes)
		return;
	if (lacks_extproc)
		restore_extproc(job);
	/* A prompt is often printed just before a process waits for input. */
	if (keyboard->has_keys_request)
		restart_polling(keyboard, POLL_INTERVAL_MIN_MS);
}

void drain_output_and_modes(struct job *job, struct link *link)
{
	for (int stream = 0; stream < STREAM_COUNT; stream += 1) {
		struct source *output = &job->outputs[stream];
		uint64_t previous_credit_bytes = 0;
		/* Read until no more output is available. */
		while (output->is_terminal && source_should_poll(output) &&
		       output->credit_bytes != previous_credit_bytes) {
			previous_credit_bytes = output->credit_bytes;
			relay_output_and_modes(job, output, link);
		}
	}
}

static bool is_polling(const struct job *job)
{
	return job->keyboard.has_keys_request && job->terminal >= 0 && !job->outcome.is_known;
}

void keyboard_watch(struct job *job, struct watch_list *list)
{
	struct keyboard *keyboard = &job->keyboard;
	if (is_polling(job))
		list->wait_ms = min_timeout_ms(list->wait_ms, ms_until(keyboard->next_poll_ms));
	list->wait_ms = min_timeout_ms(list->wait_ms, ms_until(keyboard->restore_extproc_at_ms));
	keyboard->sink_watch_index = sink_watch(&keyboard->keystroke_sink, list);
}

static void poll_for_reader(struct job *job, struct link *link)
{
	struct keyboard *keyboard = &job->keyboard;
	bool has_reader = has_terminal_reader(job->supervisor.pid, job->terminal);
	/*
	 * In noncanonical mode, eventually respond to the KEYS request even if no process is seen reading: a
	 * busy game never blocks on input, and `screen -r` leaves the reading to a process outside the
	 * command's process tree.
	 */
	if (has_reader || (keyboard->poll_interval_ms >= keyboard->reader_wait_ms && is_raw(job))) {
		keyboard->reader_wait_ms = has_reader ? POLL_INTERVAL_MAX_MS : HIDDEN_READER_WAIT_MS;
		keyboard->has_keys_request = false;
		if (keyboard->restore_extproc_at_ms != NEVER)
			restore_extproc(job);
		link_send(link, job->number, FRAME_KEYS, NULL, 0);
		return;
	}
	keyboard->next_poll_ms = now_ms() + keyboard->poll_interval_ms;
	if (keyboard->poll_interval_ms < POLL_INTERVAL_MAX_MS)
		keyboard->poll_interval_ms *= 2;
}

void keyboard_handle_events(struct job *job, const struct watch_list *list, struct link *link)
{
	struct keyboard *keyboard = &job->keyboard;
	if (watch_is_ready(list, keyboard->sink_watch_index))
		sink_write(&keyboard->keystroke_sink, link);
	if (is_polling(job) && keyboard->next_poll_ms <= now_ms())
		poll_for_reader(job, link);
	if (keyboard->restore_extproc_at_ms <= now_ms())
		restore_extproc(job);
}
