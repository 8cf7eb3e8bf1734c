#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clock.h"
#include "diagnostic.h"
#include "descriptors.h"
#include "mount.h"

static void on_invalidate(struct node *node, const struct fuse_out_header *head, size_t length)
{
	bool is_of_contents = head->error == FUSE_NOTIFY_INVAL_INODE;
	if (is_of_contents)
		prefetched_drop(&node->prefetched,
		                ((const struct fuse_notify_inval_inode_out *)(head + 1))->ino);
	else
		prefetched_forget_removed(&node->prefetched,
		                          ((const struct fuse_notify_inval_entry_out *)(head + 1))->parent);
	notifier_add(is_of_contents ? &node->contents : &node->names, NOTIFICATION_FOR_KERNEL, head, length);
}

static void on_same(struct node *node, const struct fuse_out_header *head, size_t length)
{
	const void *whole = store_complete(&node->store, head, &length);
	if (whole != NULL && head->error == FUSE_NOTIFY_STORE)
		prefetched_keep(&node->prefetched, whole, length);
	else if (whole != NULL)
		give_kernel(&node->devices, whole, length);
}

static void on_content(struct node *node, const struct known_content *known, size_t length, bool is_hash)
{
	const void *content = known + 1;
	if (length < sizeof *known + (is_hash ? HASH_BYTES : 0))
		return;
	length -= sizeof *known;
	if (is_hash)
		content = store_find(&node->store, known->nodeid, content, &length);
	else
		store_keep(&node->store, known->nodeid, content, length);
	/* Otherwise the kernel asks for it. */
	if (content != NULL)
		keep_content(node, known, content, length);
}

/* The question for users does not wait in a notifier's queue, which a hung file server may hold up. */
static void on_show(struct node *node, const uint32_t *number, size_t length)
{
	static const char unused[] = "unused";
	if (length != sizeof *number + sizeof unused || memcmp(number + 1, unused, sizeof unused) != 0) {
		notifier_add(&node->contents, NOTIFICATION_SHOW, number, length);
		return;
	}
	struct result result = {*number, is_view_in_use(node->proc) ? EBUSY : 0};
	wire_send(&node->wire, MESSAGE_SHOWN, &result, sizeof result, NULL, 0);
}

static bool on_message(void *receiver, const struct message *message, const void *body)
{
	struct node *node = receiver;
	switch (message->type) {
	case MESSAGE_ANSWER:
		handles_note_answer(&node->handles, body, message->length);
		store_learn(&node->store, body, message->length);
		give_kernel(&node->devices, body, message->length);
		return true;
	case MESSAGE_ANSWER_IN_ORDER:
		store_learn(&node->store, body, message->length);
		if (notifier_is_idle(&node->contents))
			give_kernel(&node->devices, body, message->length);
		else
			notifier_add(&node->contents, NOTIFICATION_ANSWER, body, message->length);
		return true;
	case MESSAGE_INVALIDATE:
		on_invalidate(node, body, message->length);
		return true;
	case MESSAGE_SAME:
		on_same(node, body, message->length);
		return true;
	case MESSAGE_PREFETCHED:
		store_learn(&node->store, body, message->length);
		prefetched_keep(&node->prefetched, body, message->length);
		return true;
	case MESSAGE_REPLACED:
		if (message->length == sizeof(uint64_t))
			map_put(&node->replaced, *(const uint64_t *)body, node);
		return true;
	case MESSAGE_ATTRIBUTES:
		if (message->length == sizeof(struct known_attributes))
			keep_attributes(node, body);
		return true;
	case MESSAGE_CONTENT:
	case MESSAGE_CONTENT_HASH:
		on_content(node, body, message->length, message->type == MESSAGE_CONTENT_HASH);
		return true;
	case MESSAGE_LIST_END:
		note_list_end(node, body, message->length);
		return true;
	case MESSAGE_REMOVED:
		prefetched_keep_removed(&node->prefetched, body, message->length);
		return true;
	case MESSAGE_SHOW:
		on_show(node, body, message->length);
		return true;
	default:
		return message->type == MESSAGE_BEAT;
	}
}

static bool receive(struct node *node)
{
	if (!wire_fill(&node->wire))
		return false;
	node->silent_ms = now_ms() + SILENCE_MS;
	return wire_handle(&node->wire, on_message, node);
}

static void on_notifier_event(struct node *node)
{
	struct notification *notification;
	if (read(node->events, &notification, sizeof notification) != sizeof notification)
		return;
	if (notification->kind == NOTIFICATION_ANSWER)
		give_kernel(&node->devices, notification->bytes, notification->length);
	else
		wire_send(&node->wire, MESSAGE_SHOWN, &notification->result, sizeof notification->result,
		          NULL, 0);
	sem_post(&notification->is_passed_on);
}

static bool take_turn(struct node *node)
{
	enum { FROM_CALLER, TO_CALLER, CALLER, SYSTEM, EVENTS, COUNT };
	struct wire *wire = &node->wire;
	struct pollfd watched[COUNT] = {
		[FROM_CALLER] = {.fd = wire->input, .events = POLLIN},
		[TO_CALLER] = {.fd = buffer_length(&wire->queued) > 0 ? wire->output : -1, .events = POLLOUT},
		/* Processes that write faster than the network wait here. */
		[CALLER] = {.fd = wire_is_choked(wire) ? -1 : node->devices.caller, .events = POLLIN},
		[SYSTEM] = {.fd = wire_is_choked(wire) ? -1 : node->devices.system, .events = POLLIN},
		[EVENTS] = {.fd = node->events, .events = POLLIN},
	};
	if (poll(watched, COUNT, ms_until(node->silent_ms)) < 0)
		return errno == EINTR;
	if (watched[FROM_CALLER].revents && !receive(node))
		return false;
	if ((watched[CALLER].revents && !pass_requests(node, node->devices.caller)) ||
	    (watched[SYSTEM].revents && !pass_requests(node, node->devices.system)))
		return false;
	if (watched[EVENTS].revents)
		on_notifier_event(node);
	return now_ms() < node->silent_ms && wire_flush(wire);
}

int mount_files(uid_t user, gid_t group)
{
	int events[2];
	struct node node = {.wire = {.input = STDIN_FILENO, .output = STDOUT_FILENO}};
	umask(022);
	signal(SIGPIPE, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	/* A core dump would go into the view, which only this process serves. */
	setrlimit(RLIMIT_CORE, &(struct rlimit){0});
	node.proc = open("/proc", O_PATH | O_DIRECTORY | O_CLOEXEC);
	store_open(&node.store);
	if (view_open(&node, user, group) < 0)
		return 1;
	struct greeting greeting = {FILES_VERSION, (uint32_t)getpid(), node.knows_everybody};
	if (!watchdog_start(&node) || pipe2(events, O_CLOEXEC) < 0 ||
	    !notifier_start(&node.names, &node, events[1]) ||
	    !notifier_start(&node.contents, &node, events[1])) {
		complain("cannot show your files there: %s", strerror(errno));
		return 1;
	}
	node.contents.next = &node.names;
	node.events = events[0];
	node.silent_ms = now_ms() + SILENCE_MS;
	set_nonblocking(STDIN_FILENO);
	set_nonblocking(STDOUT_FILENO);
	buffer_append(&node.wire.queued, FILES_PREAMBLE, sizeof FILES_PREAMBLE - 1);
	wire_send(&node.wire, MESSAGE_GREETING, &greeting, sizeof greeting, NULL, 0);
	/* Order 0 makes the root. */
	notifier_add(&node.contents, NOTIFICATION_SHOW, &(uint32_t){0}, sizeof(uint32_t));
	while (take_turn(&node))
		continue;
	/* The notifiers may be blocked. The exit of this thread frees them, and all who wait for files (watchdog.c). */
	_exit(0);
}
