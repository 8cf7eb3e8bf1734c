/**
 * The line protocol between the agent and a file server (`native/fs/server`, which has the C files
 * named below). Both belong to one installation, so it has no version.
 *
 * The agent writes control commands to standard input, one per line. Each starts with a numeric ID and gets one
 * response line, in any order:
 *
 *   ID mount caller PATH      mount the local node's PATH at the same path in the mount namespace
 *   ID mount system PATH      the same, read-only
 *   ID mount node PATH        mount the remote node's PATH at the same path
 *   ID mount source DIR/PATH  make later mounts of the node's PATH use its DIR. Both are absolute, so `//` divides them
 *   ID mount watched PATH     the same, and let the journals reflect whether it is used (mount-points.c)
 *   ID watch-mounts           count such uses from now on. Send it after the mounts, which use the paths too
 *   ID mount node-file PATH   the same for a file
 *   ID mount node-system      the same for all system directories (/usr, /etc and so on)
 *   ID mount alias LINE       add a line to the namespace's copy of the node's /etc/hosts, before that is mounted
 *   ID mount driver NAME PATH make NAME in DRIVER_LINK_DIRECTORY a link to the remote node's PATH
 *   ID mount cache-size BYTES limit the node's disk cache to this size, instead of a share of the free space
 *   ID link TARGET PATH       show a symbolic link at PATH, whatever the local node has there
 *   ID check-unused           fail if, and only if, a remote process uses the namespace
 *   ID export PATH            add a command's working directory to the export policy
 *   ID unexport PATH          remove that directory again, because the command has exited
 *   ID add-rule KIND PATTERN  add a rule to the export policy (path-rules.h); KIND is `secret`, `read-only`...
 *   ID remove-rule ...        remove such a rule
 *   ID begin COMMAND [PID]    register the numeric ID of a command that is about to start. It can change files only
 *                             while its client, PID, exists
 *   ID begin ... journal      the same, and keep a journal (journal.h), which is reported once the command is fenced
 *   0 output COMMAND DEVICE INODE
 *                             name a file to which its output is redirected (output-files.h). This gets no response
 *   ID await-writes COMMAND SEQUENCE
 *                             respond once its writes up to that request have been performed (write-barrier.h)
 *   ID fence COMMAND          refuse the command's changes from now on, close its files and release its locks. Send it
 *                             before `end`. The response never waits for the node, but does wait for a blocked disk
 *   ID fence COMMAND keep     the same, but leave files open and locked, and let its daemons continue
 *   ID end COMMAND            report what the command has lost, once its files are closed, and also the
 *                             descriptors on the filesystems that no other command uses
 *   ID end COMMAND now        the same, without waiting for files that background processes may keep open
 *   0 hold-disk PATH          keep the descriptors on the filesystem that is mounted at PATH. This gets no response
 *   ID release-disks          end all such holds, and respond once the unused descriptors are closed
 *   ID sync                   respond once the remote kernel has processed all invalidations so far
 *   ID sync-point             the same, but respond without a round trip. A nonempty response is a number that a
 *                             command must wait for on the node (command-registry.h)
 *   0 prefetch SOURCE PATH    send the node what it needs to open PATH on the `caller` or `system` mount (prefetch.c).
 *                             This command gets no response
 *   ID report-traffic COMMAND send the command's `traffic` event before responding. This takes a round trip
 *   ID release                no process is left: close their descriptors, and refuse requests until the next `begin`
 *
 * A response is the ID, followed by an error message on failure. ID 0 marks unsolicited lines. The first such
 * line is sent when the remote namespaces are ready, and holds the PID of the remote process whose namespaces
 * commands join, and the `mapped_id_count` of struct hello. Later lines with ID 0 are events:
 *
 *   0 notice COMMAND TEXT     show TEXT to the command's user
 *   0 failure COMMAND TEXT    the same, and the command must not appear to have succeeded
 *   0 advice COMMAND TEXT     a notice that the other commands of a build do not repeat
 *   0 traffic COMMAND ROUND_TRIPS READ_MS CHANGE_MS SENT_BYTES RECEIVED_BYTES
 *                             what the command has waited for and transferred since its last such event. One follows
 *                             about every second of waiting (node/requests/wait-meter.h)
 *   0 denied COMMAND ACTION PATH
 *                             the export policy has denied an access
 *   0 refused COMMAND ACTION PATH
 *                             the same for a recipe command, which has been fenced and must run on the local node
 *   0 bound-socket COMMAND    a socket was sent on descriptor 3, with the text `COMMAND DEVICE:INODE` (bound-sockets.h)
 *   0 open-file COMMAND PATH  the command had PATH open for writing when it was fenced, or when this process exited
 *   0 used COMMAND PATH       the command has needed this file, or this directory if PATH ends with a slash
 *   0 created COMMAND TYPE DEVICE INODE SIZE CTIME_NS HEX_PATH
 *                             an entry of a journal; TYPE is `d` for a directory, `r` for a renamed one, or `f`
 *   0 backup COMMAND DIRECTORY_DEVICE DIRECTORY_INODE OCTAL_MODE GID MTIME_S MTIME_NS HEX_PATH
 *                             a file that a rollback must restore
 *   0 content COMMAND HEX     the next part of that file
 *   0 connected COMMAND       a command with a journal is about to make a connection
 *   0 locked COMMAND          it has taken a lock; only the first of these two events is sent
 *   0 journal COMMAND TEXT    the end of a journal; TEXT is empty, or says why no rollback is possible
 */

/** The first word of each control command. */
export const controlNames = [
  'mount',
  'link',
  'watch-mounts',
  'check-unused',
  'export',
  'unexport',
  'add-rule',
  'remove-rule',
  'begin',
  'output',
  'await-writes',
  'fence',
  'end',
  'hold-disk',
  'release-disks',
  'sync',
  'sync-point',
  'prefetch',
  'report-traffic',
  'release',
] as const;
/** A control command, without its ID. */
export type ControlCommand = `${(typeof controlNames)[number]}${'' | ` ${string}`}`;

/** The first word of each event. */
export const eventKinds = [
  'notice',
  'failure',
  'advice',
  'traffic',
  'denied',
  'refused',
  'open-file',
  'used',
  'created',
  'backup',
  'content',
  'journal',
  'connected',
  'locked',
  'bound-socket',
] as const;

/** The kinds of rule in the export policy, which path-rules.h describes. */
export const ruleKinds = ['secret', 'read-only', 'private', 'usable', 'readable', 'allow'] as const;

/** What the export policy can deny. `replace` and `change-access` concern a protected path's ancestor. */
export const deniedActions = ['read', 'change', 'replace', 'set-id', 'change-access'] as const;

/** The most `used` events that one command causes, and the most paths in a prefetch profile. */
export const USED_PATHS_MAX = 8192;
