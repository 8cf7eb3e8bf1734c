/*
 * What the node's kernel has changed itself. It drops the attributes then, and asks for them soon. So they are sent
 * before the answer, and the node need not wait for them.
 */
#include "request.h"

void send_attributes(struct server *server, struct file *file)
{
	/* Owners look different there, and nothing changes. */
	if (server->is_of_system)
		return;
	file->is_cached = true;
	struct known_attributes known = {.nodeid = file->nodeid, .request_count = server->request_count};
	known.attributes.attr_valid = is_reported(file, &file->cached) ? FOREVER_SECONDS : 0;
	put_attributes(server, &file->cached, &known.attributes.attr);
	wire_send(&server->wire, MESSAGE_ATTRIBUTES, &known, sizeof known, NULL, 0);
}

void note_own_change(struct server *server, struct file *file)
{
	file->own_turn = server->own_turn = server->turn;
	file->is_cached = true;
}

void refresh_written(struct server *server, struct file *file)
{
	struct statx status;
	note_own_change(server, file);
	if (file->descriptor >= 0 && read_status(file->descriptor, "", &status) == 0)
		file->cached = status;
}

void refresh(struct server *server, struct file *file)
{
	refresh_written(server, file);
	send_attributes(server, file);
}

void compare_own(struct server *server, struct file *file, uint32_t removed_names)
{
	struct statx status;
	note_own_change(server, file);
	if (file->descriptor < 0 || read_status(file->descriptor, "", &status) != 0) {
		invalidate_file(server, file);
		return;
	}
	/* A directory has two links, and loses both. */
	file->cached.stx_nlink = status.stx_nlink == 0 ? 0 : file->cached.stx_nlink - removed_names;
	file->cached.stx_ctime = status.stx_ctime;
	compare_with_cached(server, file, &status);
	send_attributes(server, file);
}
