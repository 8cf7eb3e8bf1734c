/* Requests that make, move and remove names. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "request.h"

int do_read_link(struct server *server, struct request *request)
{
	int error = open_known(server, request->file);
	if (error != 0)
		return error;
	ssize_t length = readlinkat(request->file->descriptor, "", request->out, PATH_MAX);
	if (length < 0)
		return errno;
	request->out_length = (size_t)length;
	return 0;
}

/* Returns 0, or -1 and errno. */
static int make_link(struct server *server, const struct request *request, const char *name)
{
	char link[64], from[PATH_MAX], to[PATH_BYTES];
	const struct fuse_link_in *in = request->in;
	struct file *file = known_file(&server->known, in->oldnodeid);
	errno = file == NULL ? EXDEV : open_known(server, file);
	if (errno == 0 && file->is_below_ssh)
		errno = EACCES;
	if (errno == 0)
		errno = path_of(file, from) && path_at(request->file, name, to)
		                ? check_move(&server->shown, from, to)
		                : ENOENT;
	if (errno != 0)
		return -1;
	return linkat(AT_FDCWD, link_of(file, link), request->file->descriptor, name, AT_SYMLINK_FOLLOW);
}

/* Returns 0, or -1 and errno. */
static int make(struct server *server, const struct request *request, const char *name)
{
	int directory = request->file->descriptor;
	const struct fuse_mknod_in *node = request->in;
	const struct fuse_mkdir_in *new_directory = request->in;
	const char *target = (const char *)request->rest;
	switch (request->head->opcode) {
	case FUSE_MKNOD:
		/* A node must not get at the devices of this machine, not even through root. */
		errno = EPERM;
		return S_ISCHR(node->mode) || S_ISBLK(node->mode) ? -1
		                                                  : mknodat(directory, name, node->mode, 0);
	case FUSE_MKDIR:
		return mkdirat(directory, name, new_directory->mode & 07777);
	case FUSE_SYMLINK:
		errno = EINVAL;
		return memchr(target, '\0', request->rest_length) == NULL
		               ? -1
		               : symlinkat(target, directory, name);
	default:
		return make_link(server, request, name);
	}
}

int do_make(struct server *server, struct request *request)
{
	const char *name;
	int error = read_name(server, request, request->file, true, &name);
	if (error != 0)
		return error;
	if (make(server, request, name) < 0)
		return errno;
	if (request->head->opcode != FUSE_LINK)
		give_to_maker(request, request->file->descriptor, name);
	struct fuse_entry_out *out = answer_with(request, sizeof *out);
	error = look_up(server, request->file, name, out);
	struct file *made = error == 0 ? known_file(&server->known, out->nodeid) : NULL;
	if (made != NULL) {
		/* With a new link, the kernel would take them for newer than what it has written since it asked. */
		if (made->nlookup > 1)
			out->attr_valid = 0;
		made->is_made = made->is_made || request->head->opcode != FUSE_LINK;
		note_own_change(server, made);
		refresh(server, request->file);
	}
	return error;
}

/* A process there may still have the file open, so keep hold of it. */
static struct file *hold(struct server *server, struct file *directory, const char *name)
{
	struct entry *entry = known_entry(&server->known, directory, name);
	struct file *file = entry == NULL ? NULL : entry->file;
	if (file != NULL)
		open_known(server, file);
	return file;
}

static void forget_name(struct server *server, struct file *directory, const char *name)
{
	struct entry *entry = known_entry(&server->known, directory, name);
	struct file *file = entry == NULL ? NULL : entry->file;
	if (entry != NULL)
		known_unname(&server->known, entry);
	if (file == NULL)
		return;
	if (!has_name(file))
		known_drop_identity(&server->known, file);
	compare_own(server, file, 1);
}

int do_remove(struct server *server, struct request *request)
{
	struct file *directory = request->file;
	const char *name;
	int error = read_name(server, request, directory, true, &name);
	if (error != 0)
		return error;
	hold(server, directory, name);
	int flags = request->head->opcode == FUSE_RMDIR ? AT_REMOVEDIR : 0;
	if (unlinkat(directory->descriptor, name, flags) < 0)
		return errno;
	forget_name(server, directory, name);
	refresh(server, directory);
	/* Compilers remove a file before they make it anew. If somebody here makes it, this side reports that. */
	if (directory->watch >= 0) {
		known_name(&server->known, directory, name, NULL);
		wire_send(&server->wire, MESSAGE_REMOVED, &directory->nodeid, sizeof directory->nodeid, name,
		          strlen(name) + 1);
	}
	return 0;
}

/*
 * If there is no file, somebody here has replaced it just before, and the kernel still takes the name for
 * that of the old one.
 */
static void take_over(struct server *server, struct file *directory, const char *name, struct file *file)
{
	if (file == NULL)
		invalidate_name(server, directory, name);
	else
		known_name(&server->known, directory, name, file);
}

static int check_rename(const struct server *server, const struct file *from, const char *name,
                        const struct file *to, const char *wanted)
{
	char old_path[PATH_BYTES], new_path[PATH_BYTES];
	if (leads_to_secret(&server->shown, from, name))
		return EACCES;
	if (!path_at(from, name, old_path) || !path_at(to, wanted, new_path))
		return ENOENT;
	return check_move(&server->shown, old_path, new_path);
}

int do_rename(struct server *server, struct request *request)
{
	/* FUSE_RENAME has only the first field. */
	const struct fuse_rename2_in *in = request->in;
	unsigned flags = request->head->opcode == FUSE_RENAME2 ? in->flags : 0;
	struct file *from = request->file;
	struct file *to = known_file(&server->known, in->newdir);
	const char *name, *wanted;
	int error = read_name(server, request, from, true, &name);
	if (error != 0)
		return error;
	if (to == NULL)
		return EXDEV;
	error = read_name(server, request, to, true, &wanted);
	if (error == 0)
		error = check_rename(server, from, name, to, wanted);
	bool is_exchange = (flags & RENAME_EXCHANGE) != 0;
	if (error == 0 && is_exchange)
		error = check_rename(server, to, wanted, from, name);
	if (error != 0)
		return error;
	struct file *file = hold(server, from, name);
	struct file *other = hold(server, to, wanted);
	if (renameat2(from->descriptor, name, to->descriptor, wanted, flags) < 0)
		return errno;
	/* Two names of one file stay as they are. */
	if (file != other || file == NULL) {
		if (!is_exchange)
			forget_name(server, to, wanted);
		struct entry *entry = known_entry(&server->known, from, name);
		if (entry != NULL)
			known_unname(&server->known, entry);
		take_over(server, to, wanted, file);
		if (is_exchange)
			take_over(server, from, name, other);
		if (file != NULL)
			compare_own(server, file, 0);
	}
	refresh(server, from);
	refresh(server, to);
	return 0;
}
