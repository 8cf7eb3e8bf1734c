/* Performs the steps of an input: FUSE requests, other messages, control commands and local changes. */
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "harness.h"

/* The bits of a step's `flags`, which vary a request. */
enum step_flag {
	FROM_OTHER_COMMAND = 1,
	FROM_UNKNOWN_COMMAND = 2,
	/* The request comes from the read-only mount if both bits are set. */
	FROM_SYSTEM_MOUNT = 4 | 8,
	/* A READ becomes an OPCODE_FETCH. */
	AS_FETCH = 16,
	/* The body is cut short if all bits are set. */
	TRUNCATED = 32 | 64 | 128,
};

/* The actions beyond the opcodes. */
enum { ACTION_CONTROL = 56, ACTION_LOCAL_CHANGE = 59, ACTION_MESSAGE = 63, ACTION_COUNT };

static uint32_t decode_patch(const struct patch *patch)
{
	uint32_t shifted = (uint32_t)patch->value << patch->encoding % 32;
	uint32_t values[] = {patch->value, shifted, ~shifted,
	                     (1u << patch->value % 32) - patch->encoding % 2};
	return values[patch->encoding / 64];
}

static void apply_patches(const struct step *step, uint32_t *words, size_t count)
{
	for (size_t i = 0; i < sizeof step->patches / sizeof step->patches[0]; i += 1)
		if (step->patches[i].word != 0)
			words[step->patches[i].word % count] = decode_patch(&step->patches[i]);
}

static void send_fuse_request(struct session *session, const struct step *step, uint32_t opcode)
{
	union {
		struct request_buffer buffer;
		uint32_t words[sizeof(struct request_buffer) / sizeof(uint32_t)];
	} request;
	struct fuse_in_header *header = &request.buffer.header;
	if (step->flags & AS_FETCH && (opcode == FUSE_READ || opcode == FUSE_READDIRPLUS))
		opcode = opcode == FUSE_READ ? OPCODE_FETCH : OPCODE_LIST;
	build_request(session, step, opcode, &request.buffer);
	header->pid = step->flags & FROM_OTHER_COMMAND ? 2 : step->flags & FROM_UNKNOWN_COMMAND ? 0 : 1;
	if (step->flags & FROM_OTHER_COMMAND && step->flags & FROM_UNKNOWN_COMMAND)
		header->pid |= DAEMON_BIT;
	if ((step->flags & FROM_SYSTEM_MOUNT) == FROM_SYSTEM_MOUNT)
		header->unique |= SYSTEM_MOUNT_BIT;
	if ((step->flags & TRUNCATED) == TRUNCATED)
		header->len -= step->variant % (header->len - (uint32_t)sizeof *header + 1);
	size_t length = header->len;
	apply_patches(step, request.words, (length + 3) / sizeof(uint32_t));
	send_request(session, header, length);
}

static void send_control(struct session *session, const struct step *step)
{
	static const char *const commands[] = {
		"sync",
		"release",
		"check-unused",
		"begin 1",
		"end 1 now",
		"begin 2",
		"end 2 now",
		"export /tmp",
		"unexport /tmp",
		"mount node-system",
		"mount node " WORKING_DIRECTORY "/d/c",
		"mount node-file /etc/a",
		"drain 1",
		"fence 1",
		"fence 2 keep",
	};
	send_control_command(session, commands[step->variant % (sizeof commands / sizeof commands[0])]);
}

static void append_to_file(int directory, const char *name)
{
	int file = openat(directory, name, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK, 0644);
	if (file < 0)
		return;
	dprintf(file, "a local change");
	close(file);
}

/* Changes only entries of the working directory, and follows no link, so that protected files stay intact. */
static void change_locally(struct session *session, const struct step *step)
{
	const char *name = select_name(step->names[0] % 8), *other = select_name(step->names[1] % 8);
	int directory = session->directory;
	switch (step->variant % 6) {
	case 0:
		append_to_file(directory, name);
		break;
	case 1:
		renameat(directory, name, directory, other);
		break;
	case 2:
		(void)!linkat(directory, name, directory, other, 0);
		break;
	case 3:
		mkdirat(directory, name, 0755);
		break;
	case 4:
		utimensat(directory, name, NULL, AT_SYMLINK_NOFOLLOW);
		break;
	default:
		if (unlinkat(directory, name, 0) < 0)
			unlinkat(directory, name, AT_REMOVEDIR);
	}
	send_control_command(session, "sync");
}

/* Sends a message of any type. If its length field is wrong, nothing after it can be parsed as intended. */
static void send_any_message(struct session *session, const struct step *step)
{
	uint32_t length = step->variant % 2 ? sizeof(struct opened_file) : step->variant % 32;
	uint64_t nodeid = session->nodeids[step->nodes[0] % RECENT_COUNT];
	uint32_t type = step->names[0] % 2 ? MESSAGE_PREFETCH_OPENED : step->names[1] % 32;
	uint32_t words[10] = {length, type, (uint32_t)nodeid, (uint32_t)(nodeid >> 32)};
	apply_patches(step, words, sizeof words / sizeof words[0]);
	buffer_append(&session->wire.queued, words, sizeof(struct message) + (length + 7) / 8 * 8);
	session->is_out_of_step = words[0] != length;
}

void run_step(struct session *session, const struct step *step)
{
	/* Half of the steps are requests that build up or use the state of open files. */
	static const uint8_t frequent[] = {FUSE_WRITE,  FUSE_WRITE,   FUSE_WRITE,   FUSE_WRITE,
	                                   FUSE_OPEN,   FUSE_CREATE,  FUSE_RELEASE, FUSE_FLUSH,
	                                   FUSE_FSYNC,  FUSE_SETATTR, FUSE_SETLKW,  FUSE_SETLK,
	                                   FUSE_RENAME, FUSE_UNLINK,  FUSE_READ,    FUSE_READDIRPLUS};
	uint32_t action =
		step->action < 128 ? step->action % ACTION_COUNT : frequent[step->action % sizeof frequent];
	if (action < ACTION_CONTROL)
		send_fuse_request(session, step, action);
	else if (action < ACTION_LOCAL_CHANGE)
		send_control(session, step);
	else if (action < ACTION_MESSAGE)
		change_locally(session, step);
	else
		send_any_message(session, step);
}
