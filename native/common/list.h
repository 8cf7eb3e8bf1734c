/*
 * An intrusive doubly linked list, modeled on TAILQ of <sys/queue.h>. That header is missing from musl, and its
 * lists must be initialized. Here, a zeroed list is empty.
 *
 * In the operations, `list` and `item` are pointers, and `link` is the name of the item's LIST_LINK field. They
 * evaluate their arguments more than once, so do not pass an expression that they change, such as `list->first`.
 */
#ifndef DSH_LIST_H
#define DSH_LIST_H

#include <stddef.h>

/* The type of a list, which does not own its items. As an anonymous member, it makes its struct a list. */
#define LIST_OF(type) \
	struct { \
		type *first; \
		type *last; \
	}

/* The type of the field that holds an item's neighbors in one list. They are NULL at the ends. */
#define LIST_LINK(type) \
	struct { \
		type *previous; \
		type *next; \
	}

/* Adds an item at the end of a list. Its link need not be initialized. */
#define LIST_APPEND(list, item, link) \
	do { \
		(item)->link.previous = (list)->last; \
		(item)->link.next = NULL; \
		if ((list)->last == NULL) \
			(list)->first = (item); \
		else \
			(list)->last->link.next = (item); \
		(list)->last = (item); \
	} while (0)

/* Adds an item at the front of a list. Its link need not be initialized. */
#define LIST_PREPEND(list, item, link) \
	do { \
		(item)->link.previous = NULL; \
		(item)->link.next = (list)->first; \
		if ((list)->first == NULL) \
			(list)->last = (item); \
		else \
			(list)->first->link.previous = (item); \
		(list)->first = (item); \
	} while (0)

/* Removes an item from the list that contains it. */
#define LIST_UNLINK(list, item, link) \
	do { \
		if ((item)->link.previous == NULL) \
			(list)->first = (item)->link.next; \
		else \
			(item)->link.previous->link.next = (item)->link.next; \
		if ((item)->link.next == NULL) \
			(list)->last = (item)->link.previous; \
		else \
			(item)->link.next->link.previous = (item)->link.previous; \
	} while (0)

#endif
