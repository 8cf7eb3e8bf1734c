/* Generated from the TypeScript definitions by `npm run generate`. Do not edit. */
/* clang-format off */
#ifndef DSH_CONTROL_GENERATED_H
#define DSH_CONTROL_GENERATED_H

/* src/core/wire/file-server.ts describes these definitions. */

#define CONTROL_MOUNT "mount"
#define CONTROL_LINK "link"
#define CONTROL_WATCH_MOUNTS "watch-mounts"
#define CONTROL_CHECK_UNUSED "check-unused"
#define CONTROL_EXPORT "export"
#define CONTROL_UNEXPORT "unexport"
#define CONTROL_ADD_RULE "add-rule"
#define CONTROL_REMOVE_RULE "remove-rule"
#define CONTROL_BEGIN "begin"
#define CONTROL_OUTPUT "output"
#define CONTROL_AWAIT_WRITES "await-writes"
#define CONTROL_FENCE "fence"
#define CONTROL_END "end"
#define CONTROL_HOLD_DISK "hold-disk"
#define CONTROL_RELEASE_DISKS "release-disks"
#define CONTROL_SYNC "sync"
#define CONTROL_SYNC_POINT "sync-point"
#define CONTROL_PREFETCH "prefetch"
#define CONTROL_REPORT_TRAFFIC "report-traffic"
#define CONTROL_RELEASE "release"

#define EVENT_NOTICE "notice"
#define EVENT_FAILURE "failure"
#define EVENT_ADVICE "advice"
#define EVENT_TRAFFIC "traffic"
#define EVENT_DENIED "denied"
#define EVENT_REFUSED "refused"
#define EVENT_OPEN_FILE "open-file"
#define EVENT_USED "used"
#define EVENT_CREATED "created"
#define EVENT_BACKUP "backup"
#define EVENT_CONTENT "content"
#define EVENT_JOURNAL "journal"
#define EVENT_CONNECTED "connected"
#define EVENT_LOCKED "locked"
#define EVENT_BOUND_SOCKET "bound-socket"

#define RULE_NAME_SECRET "secret"
#define RULE_NAME_READ_ONLY "read-only"
#define RULE_NAME_PRIVATE "private"
#define RULE_NAME_USABLE "usable"
#define RULE_NAME_READABLE "readable"
#define RULE_NAME_ALLOW "allow"

#define ACTION_READ "read"
#define ACTION_CHANGE "change"
#define ACTION_REPLACE "replace"
#define ACTION_SET_ID "set-id"
#define ACTION_CHANGE_ACCESS "change-access"

enum {
	USED_PATHS_MAX = 8192,
};

#endif
