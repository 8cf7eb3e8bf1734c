/* Stores the rules of the export policy, and finds those that apply to a path. */
#include "path-rules.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "memory.h"

/* One component of a pattern. */
struct rule_node {
	struct rule_node *next;
	struct rule_node *children;
	/* For each kind, the number of rules that end here, and the number that end further down. */
	unsigned counts[RULE_KIND_COUNT];
	unsigned counts_below[RULE_KIND_COUNT];
	/* The length of the name, and of its part before any wildcard. */
	size_t length;
	size_t prefix_length;
	uint64_t tag;
	char name[];
};

uint64_t get_pattern_tag(const char *pattern)
{
	const char *slash = strrchr(pattern, '/');
	unsigned hash = 0;
	for (const char *at = slash == NULL ? pattern : slash + 1; *at != '\0'; at += 1)
		hash = hash * 33 + (unsigned char)*at;
	return UINT64_C(1) << hash % 61;
}

static struct rule_node *create_node(const char *name, size_t length)
{
	struct rule_node *node = allocate(1, sizeof *node + length + 1);
	memcpy(node->name, name, length);
	node->length = length;
	node->tag = get_pattern_tag(node->name);
	node->prefix_length = strcspn(node->name, "*");
	if (node->prefix_length == length && name[length - 1] == '#')
		node->prefix_length -= 1;
	return node;
}

static bool is_unused(const struct rule_node *node)
{
	static const unsigned none[RULE_KIND_COUNT];
	return node->children == NULL && memcmp(node->counts, none, sizeof none) == 0;
}

/* Changes the rule in the list of siblings at `link`. Returns false if there was no such rule to remove. */
static bool change_rule(struct rule_node **link, enum rule_kind kind, const char *pattern, bool is_added)
{
	size_t length = strcspn(pattern, "/");
	const char *rest = pattern + length + strspn(pattern + length, "/");
	while (*link != NULL && ((*link)->length != length || memcmp((*link)->name, pattern, length) != 0))
		link = &(*link)->next;
	if (*link == NULL && is_added)
		*link = create_node(pattern, length);
	struct rule_node *node = *link;
	if (node == NULL || (*rest != '\0' && !change_rule(&node->children, kind, rest, is_added)))
		return false;
	unsigned *count = *rest == '\0' ? &node->counts[kind] : &node->counts_below[kind];
	if (*count == 0 && !is_added)
		return false;
	*count = is_added ? *count + 1 : *count - 1;
	if (is_unused(node)) {
		*link = node->next;
		free(node);
	}
	return true;
}

void path_rules_change(struct path_rules *rules, enum rule_kind kind, const char *pattern, bool is_added)
{
	const char *first = pattern + strspn(pattern, "/");
	if (*first != '\0')
		change_rule(first == pattern ? &rules->anywhere : &rules->absolute, kind, first, is_added);
}

/*
 * Copies a name, replacing the characters that Unicode case folding turns into ASCII letters. On a
 * case-insensitive filesystem, `.ßh` is `.ssh`. The result is never longer than the name.
 */
static size_t fold_to_ascii(const char *name, size_t length, char *folded)
{
	static const char *const foldings[][2] = {
		{"\u00df", "ss"}, {"\u017f", "s"},   {"\u1e9e", "ss"}, {"\u212a", "k"},
		{"\ufb00", "ff"}, {"\ufb01", "fi"},  {"\ufb02", "fl"}, {"\ufb03", "ffi"},
		{"\ufb05", "st"}, {"\ufb04", "ffl"}, {"\ufb06", "st"},
	};
	const size_t count = sizeof foldings / sizeof foldings[0];
	char *end = folded;
	for (size_t at = 0; at < length;) {
		size_t i = (name[at] & 0x80) == 0 ? count : 0;
		while (i < count && strncmp(name + at, foldings[i][0], strlen(foldings[i][0])) != 0)
			i += 1;
		end = i < count ? stpcpy(end, foldings[i][1]) : mempcpy(end, name + at, 1);
		at += i < count ? strlen(foldings[i][0]) : 1;
	}
	return (size_t)(end - folded);
}

static bool matches_name(const struct rule_node *node, const char *name, size_t length,
                         int compare(const char *, const char *, size_t))
{
	size_t prefix = node->prefix_length;
	if (prefix == node->length)
		return length == prefix && compare(node->name, name, length) == 0;
	size_t suffix = node->length - prefix - 1;
	if (length < prefix + suffix || compare(node->name, name, prefix) != 0)
		return false;
	if (node->name[prefix] == '*')
		return compare(node->name + prefix + 1, name + length - suffix, suffix) == 0;
	size_t at = prefix;
	while (at < length && ((name[at] >= '0' && name[at] <= '9') || name[at] == '#'))
		at += 1;
	return at == length && length > prefix;
}

static void record_node(struct rule_match *match, const struct rule_node *node, unsigned depth, bool is_exact)
{
	for (unsigned kind = 0; kind < RULE_KIND_COUNT; kind += 1) {
		if (node->counts[kind] > 0 && (is_exact || kind <= RULE_PRIVATE) &&
		    depth > match->depths[kind]) {
			match->depths[kind] = depth;
			match->tags[kind] = node->tag;
		}
		if (node->counts_below[kind] > 0 && depth == match->path_depth)
			match->kinds_below |= 1u << kind;
	}
	if (node->counts[RULE_ALLOW] > 0 && is_exact &&
	    (match->outermost_allow_depth == 0 || depth < match->outermost_allow_depth))
		match->outermost_allow_depth = depth;
}

/*
 * Matches the path that starts at `name`, the component number `depth`, against `node` and its siblings.
 * `is_exact` says whether the earlier components matched without case folding.
 */
static void match_nodes(struct rule_match *match, const struct rule_node *node, const char *name,
                        unsigned depth, bool is_exact)
{
	char folded[NAME_MAX + 1];
	size_t length = strcspn(name, "/");
	size_t folded_length = length > NAME_MAX ? 0 : fold_to_ascii(name, length, folded);
	bool is_folded = folded_length > 0 && memcmp(name, folded, folded_length) != 0;
	for (; node != NULL; node = node->next) {
		if (!matches_name(node, name, length, strncasecmp) &&
		    (!is_folded || !matches_name(node, folded, folded_length, strncasecmp)))
			continue;
		bool is_still_exact = is_exact && matches_name(node, name, length, strncmp);
		record_node(match, node, depth, is_still_exact);
		if (name[length] == '/' && node->children != NULL)
			match_nodes(match, node->children, name + length + 1, depth + 1, is_still_exact);
	}
}

struct rule_match path_rules_match(const struct path_rules *rules, const char *path)
{
	struct rule_match match = {0};
	for (const char *at = path; (at = strchr(at, '/')) != NULL; at += 1)
		match.path_depth += 1;
	unsigned depth = 1;
	for (const char *at = path; (at = strchr(at, '/')) != NULL; at += 1)
		match_nodes(&match, rules->anywhere, at + 1, depth++, true);
	if (path[0] == '/')
		match_nodes(&match, rules->absolute, path + 1, 1, true);
	return match;
}
