/*
 * Looks names up: each is one step from a directory that the kernel knows, never a path. A program that reads
 * one file of a directory usually reads others, as compilers read headers. So when the node looks up a small
 * file, it gets the content with the answer.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "mount-workers.h"
#include "request.h"

/* Files of a directory that were sent and not opened, since a program may only look at names. */
enum { UNOPENED_MAX = 8 };

/*
 * The answer may change nothing in the kernel if it is part of a list, and it concerns only the process that
 * asks. So the name is invalidated if it meant another file before.
 */
static void name_anew(struct server *server, struct file *directory, const char *name, struct file *file)
{
	struct entry *before = known_entry(&server->known, directory, name);
	if (before != NULL && before->file != NULL && before->file != file)
		lose_name(server, before);
	known_name(&server->known, directory, name, file);
}

/* A name that is not there is cached as well: compilers look for headers in many directories. */
static int answer_missing(struct server *server, struct file *directory, const char *name,
                          struct fuse_entry_out *out)
{
	if (directory->watch < 0)
		return ENOENT;
	name_anew(server, directory, name, NULL);
	*out = (struct fuse_entry_out){.entry_valid = FOREVER_SECONDS};
	return 0;
}

int look_up(struct server *server, struct file *directory, const char *name, struct fuse_entry_out *out)
{
	struct statx status;
	if (is_mount(server, directory, name))
		return EAGAIN;
	if (!has_room_for_name(server) && known_entry(&server->known, directory, name) == NULL)
		return ENOMEM;
	/* Watch first: what changes after that is reported. */
	bool is_watched = watch_file(server, directory);
	int error = read_status(directory->descriptor, name, &status);
	struct place *place = place_at(server, directory, name, error == 0 && S_ISDIR(status.stx_mode));
	if (place != NULL) {
		look_up_place(server, place, out);
		return 0;
	}
	if (error == ENOENT)
		return answer_missing(server, directory, name, out);
	if (error == 0)
		error = check_file_system(directory, name, &status);
	if (error != 0)
		return error;
	struct file *file = known_identity(&server->known, &status);
	if (file == NULL)
		file = known_add(&server->known, &status);
	file->nlookup += 1;
	name_anew(server, directory, name, file);
	file->is_ssh = file->is_ssh || is_ssh(&server->shown, directory, name);
	file->is_below_ssh = file->is_below_ssh || directory->is_ssh || directory->is_below_ssh;
	/* A process there may keep it open after somebody here has replaced it, so keep hold of it. */
	bool is_held = open_known(server, file) == 0;
	if (is_watched && needs_own_watch(&status) && file->watch < 0)
		/* It may have changed before the watch. */
		is_watched = is_held && watch_file(server, file) &&
		             read_status(file->descriptor, "", &status) == 0;
	uint64_t valid = is_watched ? FOREVER_SECONDS : 0;
	*out = (struct fuse_entry_out){
		.nodeid = file->nodeid,
		.entry_valid = valid,
		.attr_valid = valid,
	};
	note_answer(server, file, &status);
	put_attributes(server, &status, &out->attr);
	return 0;
}

void note_read(struct file *file)
{
	file->is_cached = true;
	if (file->names != NULL)
		file->names->directory->prefetched = 0;
}

void note_opened(struct file *file)
{
	if (file->names != NULL && file->names->directory->prefetched > 0)
		file->names->directory->prefetched -= 1;
}

static void prefetch(struct server *server, const struct request *request, struct file *file)
{
	static uint8_t bytes[SMALL_BYTES_MAX + 1];
	char link[64];
	struct file *directory = request->file;
	uint64_t size = file->cached.stx_size;
	/* If the node knows the file already, a command there may have changed it since. */
	if (!S_ISREG(file->cached.stx_mode) || file->nlookup != 1 || size == 0 || size > SMALL_BYTES_MAX ||
	    directory->prefetched >= UNOPENED_MAX || check_use(&server->shown, file, S_IROTH) != 0 ||
	    !watch_file(server, file))
		return;
	/* Not open_contents: nobody has asked for the file, so its mode stays as it is. */
	int descriptor = open(link_of(file, link), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	ssize_t length = descriptor < 0 ? -1 : pread(descriptor, bytes, sizeof bytes, 0);
	if (descriptor >= 0)
		close(descriptor);
	if (length < 0 || (uint64_t)length != size)
		return;
	struct {
		struct fuse_out_header head;
		struct fuse_notify_store_out store;
	} content = {
		.head = {(uint32_t)(sizeof content + size), FUSE_NOTIFY_STORE, request->head->unique},
		.store = {.nodeid = file->nodeid, .size = (uint32_t)size},
	};
	directory->prefetched += 1;
	bool is_there = is_there_already(request, bytes, size);
	wire_send(&server->wire, is_there ? MESSAGE_SAME : MESSAGE_PREFETCHED, &content, sizeof content,
	          bytes, is_there ? 0 : size);
}

/* Nobody here reports its other names. */
static int look_up_root(struct server *server, struct file *root, struct fuse_entry_out *out)
{
	struct statx status;
	int error = read_status(root->descriptor, "", &status);
	if (error != 0)
		return error;
	root->nlookup += 1;
	out->nodeid = root->nodeid;
	note_answer(server, root, &status);
	put_attributes(server, &status, &out->attr);
	return 0;
}

int do_lookup(struct server *server, struct request *request)
{
	const char *name;
	if (server->is_child && request->file->names == NULL && request->rest_length == 2 &&
	    memcmp(request->rest, ".", 2) == 0)
		return look_up_root(server, request->file,
		                    answer_with(request, sizeof(struct fuse_entry_out)));
	int error = read_name(server, request, request->file, false, &name);
	if (error != 0)
		return error;
	struct fuse_entry_out *out = answer_with(request, sizeof *out);
	error = look_up(server, request->file, name, out);
	struct file *file = error == 0 ? known_file(&server->known, out->nodeid) : NULL;
	/* The content comes before the answer that names the file. */
	if (file != NULL)
		prefetch(server, request, file);
	return error;
}
