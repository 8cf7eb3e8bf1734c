/* Changes to the rules of the export policy, and reports of what it has refused. */
#ifndef DSH_SERVER_POLICY_CONTROL_H
#define DSH_SERVER_POLICY_CONTROL_H

#include "path-rules.h"
#include "server/commands/commands.h"

/* The last thing that the policy has refused during a request. */
struct refusal {
	/* The refused action: one of the ACTION_ names in control.generated.h, or NULL. */
	const char *action;
	char path[PATH_BYTES];
};

/* Adds or removes a rule that is given as `KIND PATTERN`. Returns false if it is malformed. */
bool change_rule_by_name(struct server *server, const char *rule, bool is_added);
/* Adds or removes a rule. The path must be free of symlinks. */
void change_rule(struct server *server, enum rule_kind kind, const char *pattern, bool is_added);
/* Makes the remote node ask again before it opens a file that a removed rule may have made readable. */
void revoke_granted_files(struct filesystem *fs);
/* Records why the current request may fail, and returns `error`. */
int refuse(struct refusal *refusal, int error, const char *action, const char *path);
/* Names the path that the failed request was refused, unless the command's user has been told already. */
void report_refusal(struct filesystem *fs, struct command *command);

#endif
