/*
 * What changes here while the node's kernel has it cached. inotify(7) names the directory and the
 * name. A look at the file then tells whether the kernel has something else: its own changes
 * are reported, too.
 */
#include <errno.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "clock.h"
#include "mount-kind.h"
#include "server.h"

enum {
	WATCHED = IN_ATTRIB | IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MODIFY | IN_MOVED_FROM |
	          IN_MOVED_TO | IN_MASK_ADD,
	NOTICES_BYTES = 64 * 1024,
	/* Programs here change many files at a time, and each notice would wake this process. */
	PAUSE_MS = 2,
};

/*
 * If the node itself has changed the file since the last turn, the notice may be of that. Otherwise
 * somebody else has, even if no time stamp shows it: kernels before 6.13 count them in milliseconds.
 * If somebody else closes the file while the node writes it, the status was read after both.
 */
static void compare_change(struct server *server, struct file *file, const struct statx *now, uint32_t kinds)
{
	bool is_closed_by_other = (kinds & IN_CLOSE_WRITE) != 0 && file->closed_turn != server->turn;
	if (file->own_turn == server->turn && !is_closed_by_other) {
		compare_with_cached(server, file, now);
		return;
	}
	file->cached = *now;
	invalidate_file(server, file);
}

/* If it was closed, it stays so: its file system may be about to be unmounted. */
static void leave(struct server *server, struct file *file, bool was_open)
{
	if (!was_open)
		known_close(&server->known, &file->descriptor);
}

static void look_at_file(struct server *server, struct file *file, uint32_t kinds)
{
	struct statx now;
	bool was_open = file->descriptor >= 0;
	if (open_known(server, file) == 0 && read_status(file->descriptor, "", &now) == 0)
		compare_change(server, file, &now, kinds);
	leave(server, file, was_open);
}

bool has_name(const struct file *file)
{
	struct statx now;
	return file->names != NULL ||
	       (file->descriptor >= 0 && read_status(file->descriptor, "", &now) == 0 && now.stx_nlink > 0);
}

/* Its directory may report nothing of it any more. */
static void look_at_linked(struct server *server, struct file *file)
{
	if (open_known(server, file) == 0)
		watch_file(server, file);
	look_at_file(server, file, 0);
}

void lose_name(struct server *server, struct entry *entry)
{
	struct file *file = entry->file;
	if (file != NULL && file->names == entry && entry->next_of_file == NULL)
		report_replaced(server, file);
	invalidate_name(server, entry->directory, entry->name);
	known_unname(&server->known, entry);
	if (file != NULL && has_name(file))
		look_at_linked(server, file);
	else if (file != NULL)
		known_drop_identity(&server->known, file);
}

/* `directory` must be open. */
static void look_at_name(struct server *server, struct file *directory, const char *name, uint32_t kinds)
{
	struct entry *entry = known_entry(&server->known, directory, name);
	struct file *file = entry == NULL ? NULL : entry->file;
	struct statx now;
	bool is_there = read_status(directory->descriptor, name, &now) == 0;
	if (file != NULL && is_there && is_same_file(&file->cached, &now)) {
		compare_change(server, file, &now, kinds);
		return;
	}
	if (entry != NULL && (file != NULL || is_there))
		lose_name(server, entry);
	struct file *linked = is_there ? known_identity(&server->known, &now) : NULL;
	if (linked != NULL)
		look_at_linked(server, linked);
}

static bool is_other_directory(const struct file *directory, const struct entry *entry)
{
	struct statx now;
	const struct file *file = entry->file;
	return file != NULL && S_ISDIR(file->cached.stx_mode) &&
	       (read_status(directory->descriptor, entry->name, &now) != 0 ||
	        !is_same_file(&file->cached, &now));
}

static void look_at_names(struct server *server, struct file *directory, bool is_of_mounts)
{
	struct entry *entry = directory->children;
	for (struct entry *next; entry != NULL; entry = next) {
		next = entry->next;
		/* Each name may open another file, which could evict the directory. */
		if (open_known(server, directory) != 0)
			return;
		if (!is_of_mounts || is_other_directory(directory, entry))
			look_at_name(server, directory, entry->name, IN_CLOSE_WRITE);
	}
}

static void look_at_all(struct server *server, bool is_of_mounts)
{
	size_t place = 0;
	struct file *directory;
	while ((directory = map_each(&server->known.watches, &place)) != NULL) {
		bool was_open = directory->descriptor >= 0;
		look_at_names(server, directory, is_of_mounts);
		if (!is_of_mounts)
			look_at_file(server, directory, 0);
		leave(server, directory, was_open);
	}
}

void handle_mounts(struct server *server)
{
	look_at_all(server, true);
}

static void handle_notice(struct server *server, const struct inotify_event *notice)
{
	struct known *known = &server->known;
	if (notice->mask & IN_Q_OVERFLOW) {
		/* Too many changes came at once, and the kernel has dropped some notices. */
		look_at_all(server, false);
		return;
	}
	struct file *file = map_get(&known->watches, (uint64_t)notice->wd);
	if (file == NULL)
		return;
	if (notice->mask & IN_IGNORED) {
		map_put(&known->watches, (uint64_t)notice->wd, NULL);
		file->watch = -1;
		return;
	}
	bool was_open = file->descriptor >= 0;
	/* Most notices are of files that the node does not know, such as what a compiler writes elsewhere. */
	bool is_known = notice->len > 0 && (notice->mask & (IN_CREATE | IN_MOVED_TO) ||
	                                    known_entry(known, file, notice->name) != NULL);
	if (is_known && open_known(server, file) == 0)
		look_at_name(server, file, notice->name, notice->mask);
	/* A directory changes often, and its attributes are soon forgotten. */
	bool is_changed =
		notice->len == 0 || notice->mask & (IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO);
	if (is_changed && file->is_cached)
		look_at_file(server, file, notice->mask);
	leave(server, file, was_open);
}

void handle_changes(struct server *server)
{
	_Alignas(struct inotify_event) static char bytes[NOTICES_BYTES];
	ssize_t length;
	while ((length = read(server->known.notices, bytes, sizeof bytes)) > 0) {
		for (char *at = bytes; at < bytes + length;) {
			struct inotify_event *notice = (void *)at;
			handle_notice(server, notice);
			at += sizeof *notice + notice->len;
		}
	}
	server->turn += 1;
}

/*
 * What the node changes is reported, too, and can be told from other changes only at once. Otherwise there is
 * time: before each answer that shows a change, the server looks for others.
 */
static bool may_wait(const struct server *server)
{
	return server->have_changes && server->own_turn != server->turn;
}

int changes_wait_ms(const struct server *server)
{
	return may_wait(server) ? ms_until(server->changes_ms) : -1;
}

void handle_changes_soon(struct server *server, bool have_come)
{
	server->have_changes = server->have_changes || have_come;
	if (!server->have_changes || (may_wait(server) && now_ms() < server->changes_ms))
		return;
	handle_changes(server);
	server->have_changes = false;
	server->changes_ms = now_ms() + PAUSE_MS;
}

bool needs_own_watch(const struct statx *status)
{
	return S_ISDIR(status->stx_mode) || S_ISLNK(status->stx_mode) || status->stx_nlink > 1;
}

bool is_reported(const struct file *file, const struct statx *status)
{
	return file->watch >= 0 ||
	       (file->names != NULL && !needs_own_watch(status) && file->names->directory->watch >= 0);
}

/* On the file system of its directory, which is watched and so local. To ask the kernel takes longer. */
static bool is_with_watched(const struct file *file)
{
	const struct file *directory = file->names == NULL ? NULL : file->names->directory;
	return directory != NULL && directory->watch >= 0 &&
	       directory->cached.stx_dev_major == file->cached.stx_dev_major &&
	       directory->cached.stx_dev_minor == file->cached.stx_dev_minor;
}

bool watch_file(struct server *server, struct file *file)
{
	char link[64];
	if (file->watch >= 0)
		return true;
	/* Nobody reports what other machines change on a file server. */
	link_of(file, link);
	if (!is_with_watched(file) && mount_kind_of(link) != MOUNT_LOCAL)
		return false;
	if (server->known.watches.count >= server->watches_max)
		return false;
	int watch = inotify_add_watch(server->known.notices, link, WATCHED);
	/* The second place where the same directory is mounted gets the number of the first. */
	if (watch < 0 || map_get(&server->known.watches, (uint64_t)watch) != NULL)
		return false;
	file->watch = watch;
	map_put(&server->known.watches, (uint64_t)file->watch, file);
	return true;
}
