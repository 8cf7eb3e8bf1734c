/* Connects the export policy to the agent, which changes its rules and shows its refusals to the user. */
#include "policy-control.h"

#include <string.h>

#include "path-access.h"
#include "server/cache/event-queue.h"
#include "server/cache/invalidation.h"
#include "server/inodes/inode-table.h"
#include "server/protocol/control.generated.h"
#include "server/runtime/output.h"

bool change_rule_by_name(struct server *server, const char *rule, bool is_added)
{
	static const char *const prefixes[] = {
		[RULE_SECRET] = RULE_NAME_SECRET " ",     [RULE_READ_ONLY] = RULE_NAME_READ_ONLY " ",
		[RULE_PRIVATE] = RULE_NAME_PRIVATE " ",   [RULE_USABLE] = RULE_NAME_USABLE " ",
		[RULE_READABLE] = RULE_NAME_READABLE " ", [RULE_ALLOW] = RULE_NAME_ALLOW " ",
	};
	for (enum rule_kind kind = 0; kind < sizeof prefixes / sizeof prefixes[0]; kind += 1) {
		size_t length = strlen(prefixes[kind]);
		if (strncmp(rule, prefixes[kind], length) == 0) {
			change_rule(server, kind, rule + length, is_added);
			return true;
		}
	}
	return false;
}

void change_rule(struct server *server, enum rule_kind kind, const char *pattern, bool is_added)
{
	pthread_mutex_lock(&server->policy->lock);
	path_rules_change(&server->policy->rules, kind, pattern, is_added);
	pthread_mutex_unlock(&server->policy->lock);
	if (is_added || (kind != RULE_USABLE && kind != RULE_READABLE && kind != RULE_WORKING))
		return;
	/* As an event, the revocation reaches the remote node before the next `sync` completes. */
	uint64_t tag = get_pattern_tag(pattern);
	pthread_mutex_lock(&server->lock);
	for (struct filesystem *fs = server->filesystems; fs != NULL; fs = fs->next) {
		if (atomic_fetch_and(&fs->grants->tags, ~tag) & tag) {
			fs->grants->revoked_tags |= tag;
			queue_event(fs, -1, GRANT_REVOKED, NULL);
		}
	}
	pthread_mutex_unlock(&server->lock);
}

/*
 * Gives HINT_PROTECTED to the inodes that a removed rule may have made readable. The next OPEN evaluates the rules
 * again, and clears the hint if the file is still readable.
 */
void revoke_granted_files(struct filesystem *fs)
{
	uint64_t tags = atomic_exchange(&fs->grants->revoked_tags, 0);
	size_t cursor = 0;
	for (struct inode *inode; tags != 0 && (inode = map_next(&fs->inodes->by_nodeid, &cursor)) != NULL;)
		if (inode->access.grant_tags & tags)
			set_inode_hints(fs, inode, inode->remote.hints | HINT_PROTECTED);
	fs->server->output->invalidation_count += tags != 0;
}

int refuse(struct refusal *refusal, int error, const char *action, const char *path)
{
	refusal->action = path[0] == '/' ? action : NULL;
	strcpy(refusal->path, path);
	return error;
}

/* Returns how many paths had been reported before, or -1 if there is nothing more to say. */
static int add_reported_path(struct reported_refusals *reported, const char *path)
{
	const unsigned capacity = sizeof reported->hashes / sizeof reported->hashes[0];
	uint8_t hash[HASH_BYTES];
	uint64_t key;
	hash_bytes(path, strlen(path), hash);
	memcpy(&key, hash, sizeof key);
	if (reported->count > capacity)
		return -1;
	for (unsigned i = 0; i < reported->count; i += 1)
		if (reported->hashes[i] == key)
			return -1;
	if (reported->count < capacity)
		reported->hashes[reported->count] = key;
	return (int)reported->count++;
}

void report_refusal(struct filesystem *fs, struct command *command)
{
	const struct refusal *refusal = fs->refusal;
	if (refusal->action == NULL)
		return;
	pthread_mutex_lock(&fs->server->policy->lock);
	int count = add_reported_path(&command->refusals, refusal->path);
	pthread_mutex_unlock(&fs->server->policy->lock);
	if (count == sizeof command->refusals.hashes / sizeof command->refusals.hashes[0])
		notify_command(command, "more protected files were refused; see --allow in dsh(1)");
	else if (count >= 0 && command->is_running)
		send_to_agent(0, EVENT_DENIED " %u %s %s", command->id, refusal->action, refusal->path);
}
