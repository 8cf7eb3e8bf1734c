/* A request of the node's kernel, and the functions that carry it out. */
#ifndef DSH_REQUEST_H
#define DSH_REQUEST_H

#include "server.h"

struct request {
	const struct fuse_in_header *head;
	/* The structure that the opcode has in <linux/fuse.h>, and what follows it: names or data. */
	const void *in;
	const uint8_t *rest;
	size_t rest_length;
	/* The hash of the content that the node has already, or NULL. */
	const uint8_t *guess;
	/* What it is about. */
	struct file *file;
	/* The body of the answer, with room for DATA_BYTES_MAX. */
	void *out;
	size_t out_length;
};

/* There is no answer, or it comes later. */
enum { NO_ANSWER = -1 };

/* Returns 0, the error for the answer, or NO_ANSWER. */
typedef int request_handler(struct server *server, struct request *request);

/* lookup.c */
request_handler do_lookup;
/* directory-operations.c */
request_handler do_read_link, do_make, do_remove, do_rename;
/* readdir.c */
request_handler do_list;
/* attributes.c */
request_handler do_get_attributes, do_set_attributes, do_file_system;
/* file-write.c */
request_handler do_create, do_read, do_seek, do_write, do_flush, do_allocate;
/* fsync.c */
request_handler do_sync;
/* locks.c */
request_handler do_lock, do_find_lock, do_release;

/* request.c: an error is a positive number of errno, or 0. */
void answer(struct server *server, const struct fuse_in_header *head, int error, const void *body,
            size_t length);
/* Whether the node need not be sent that content. It is told that, so the caller must have the right to read it. */
bool is_there_already(const struct request *request, const void *content, size_t length);
/* Zeroed room for an answer of that length. */
void *answer_with(struct request *request, size_t length);
/* The request's next name, for a change or a look in a directory. Returns 0 or the error. */
int read_name(struct server *server, struct request *request, struct file *directory, bool is_change,
              const char **name);

/* lookup.c: the file's data as the kernel keeps it, with one more lookup counted. Returns 0 or the error. */
int look_up(struct server *server, struct file *directory, const char *name, struct fuse_entry_out *out);
/* The file was read, since its content was not prefetched. */
void note_read(struct file *file);

/* mount-points.c: a place of that name, or NULL. `has_directory`: the caller has a directory there. */
struct place *place_at(const struct server *server, const struct file *directory, const char *name,
                       bool has_directory);
void look_up_place(struct server *server, struct place *place, struct fuse_entry_out *out);
/* Handles all requests about places. */
request_handler use_place;

/* ownership.c: the attributes for the node. */
void put_attributes(const struct server *server, const struct statx *status, struct fuse_attr *attributes);
/* Root's commands may become other users. `name`: of the new file in that directory; if empty, that file itself. */
void give_to_maker(const struct request *request, int descriptor, const char *name);

/* readahead.c: after the answer to a READ. `is_there`: the node had that content already. */
void read_ahead(struct server *server, const struct request *request, bool is_there);

/* remote-changes.c: sends the cached ones ahead of the question for them. */
void send_attributes(struct server *server, struct file *file);

/* locks.c: the process has closed the file. */
void drop_locks(struct server *server, uint64_t nodeid, uint64_t owner);
/* The command there was interrupted while it waited. */
void stop_waiting(struct server *server, uint64_t unique);

#endif
