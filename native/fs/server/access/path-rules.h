/*
 * The rules of the export policy, stored as a tree of path components. The agent supplies them
 * (src/export-policy/export-rules.ts), and export-policy.c decides what they permit.
 *
 * A rule covers the paths that match its pattern, and everything below them. In a pattern, a component may
 * contain one `*` for any text, or end in `#` for a number. A pattern without a leading slash is a single name
 * that matches in any directory. Rules that restrict access ignore case, because some filesystems do.
 */
#ifndef DSH_PATH_RULES_H
#define DSH_PATH_RULES_H

#include <stdbool.h>
#include <stdint.h>

/* The kinds of rule. The first three restrict access, and the others grant it. */
enum rule_kind {
	/* A ban on reading and changing files. */
	RULE_SECRET,
	/* A ban on changing files. */
	RULE_READ_ONLY,
	/* A ban on reading and changing owner-only files. */
	RULE_PRIVATE,
	/* An exemption from RULE_PRIVATE, unless that rule is more specific. */
	RULE_USABLE,
	/* An exemption from the bans on reading of RULE_PRIVATE and RULE_SECRET, unless they are more specific. */
	RULE_READABLE,
	/* An exemption from all three restrictions. */
	RULE_ALLOW,
	/* A working directory. It is writable even in a system directory. */
	RULE_WORKING,
	RULE_KIND_COUNT,
};

/* A set of rules. A zeroed struct is empty. */
struct path_rules {
	struct rule_node *absolute;
	struct rule_node *anywhere;
};

/* The rules that apply to a path. */
struct rule_match {
	/* For each kind, the number of path components that its most specific rule covers, or 0. */
	unsigned depths[RULE_KIND_COUNT];
	/* The tags of those rules. A tag is a single bit, which a few unrelated patterns may share. */
	uint64_t tags[RULE_KIND_COUNT];
	/* The number of components that the least specific RULE_ALLOW covers, or 0. */
	unsigned outermost_allow_depth;
	/* The number of components in the path. */
	unsigned path_depth;
	/* A bit for each kind that has a rule strictly below the path. */
	unsigned kinds_below;
};

/* Adds a rule, or undoes one such call if `is_added` is false. */
void path_rules_change(struct path_rules *rules, enum rule_kind kind, const char *pattern, bool is_added);
/* Returns the tag of a pattern (see struct rule_match). */
uint64_t get_pattern_tag(const char *pattern);
/* Matches an absolute path that is free of symlinks. */
struct rule_match path_rules_match(const struct path_rules *rules, const char *path);

#endif
