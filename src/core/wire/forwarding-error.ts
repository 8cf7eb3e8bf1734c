/**
 * The last line that a failed `dsh-files` prints. It has one or two fields: the problem, and the
 * keyword of an obstacle that the node has found (`native/fs/node/namespace/mount-advice.c`). If
 * `dsh-files` cannot be run at all, dshexec or the transport prints the line instead, because a
 * stream of the transport carries no exit status.
 */

/** A decoded line. Its message contains both the problem and the fix. */
export class ForwardingError extends Error {
  readonly problem: string;
  /** The remedy. It ends with the command to run, so that this is easy to copy. */
  readonly fix: string | undefined;
  /** The part of `fix` that makes the node able to mount. */
  readonly rootFix: string | undefined;
  /** Whether dsh's programs have vanished from the node. */
  readonly isNotInstalled: boolean;

  constructor(line: string, options?: ErrorOptions) {
    const [failure = '', keyword = ''] = line.split(OBSTACLE_SEPARATOR);
    const obstacle = mountObstacles.get(keyword);
    const isNotInstalled = keyword === NOT_INSTALLED_KEYWORD;
    const text = isNotInstalled ? failure : line;
    const problem = obstacle ? `${failure} (${obstacle.cause})` : text;
    const fix = obstacle && `${SYNC_FIX}, or ${obstacle.fix}`;
    super(fix ? `${problem}; ${fix}` : problem, options);
    this.problem = problem;
    this.fix = fix;
    this.rootFix = obstacle?.fix;
    this.isNotInstalled = isNotInstalled;
  }
}

/** What every message about a node that cannot mount offers first. */
export const SYNC_FIX = 'use dsh --sync, which needs no root';

/** Separates the fields. It is printable, because text from another node is sanitized. */
export const OBSTACLE_SEPARATOR = ' obstacle=';
/** The obstacle of a node without `dsh-files` or dshexec. `bin/dshexec` has a copy. */
export const NOT_INSTALLED_KEYWORD = 'not-installed';

const AS_ROOT = 'run as root on that node:';
const DEVICE_FIX = `${AS_ROOT} sh -c 'modprobe fuse; test -e /dev/fuse || mknod -m 666 /dev/fuse c 10 229'`;
const CONTAINER_FIX =
  "start the container with Docker's --device /dev/fuse --security-opt seccomp=unconfined " +
  '--security-opt apparmor=unconfined (and --cap-add SYS_ADMIN if you run dsh as root)';
/**
 * The remedy for AppArmor's restriction of user namespaces, which installs a profile. The profile
 * matches every location and version of dsh. The command is self-contained, because root should not
 * have to run a file that a user can change.
 */
const APPARMOR_FIX =
  `${AS_ROOT} sh -c 'echo "abi <abi/4.0>, profile dsh-users /**/dist/*/dsh-files flags=(unconfined) { userns, }" ` +
  ">/etc/apparmor.d/dsh-users && apparmor_parser -r /etc/apparmor.d/dsh-users'";

/** The properties of a node that may prevent a mount, by keyword. */
export const mountObstacles = new Map([
  ['device-denied', { cause: 'you may not open /dev/fuse', fix: `${AS_ROOT} chmod 666 /dev/fuse` }],
  ['container', { cause: 'the node is a container or has a seccomp filter', fix: CONTAINER_FIX }],
  ['no-device', { cause: 'the FUSE device is missing', fix: DEVICE_FIX }],
  [
    'no-mount-namespaces',
    bySysctl('mount namespaces are disabled', 'user.max_mnt_namespaces=10000'),
  ],
  [
    'no-user-namespaces',
    bySysctl('user namespaces are disabled', 'user.max_user_namespaces=10000'),
  ],
  [
    'root-only',
    bySysctl('only root may create user namespaces', 'kernel.unprivileged_userns_clone=1'),
  ],
  ['apparmor', { cause: 'AppArmor restricts user namespaces', fix: APPARMOR_FIX }],
  ['unknown', { cause: 'cause unknown', fix: 'see NODE REQUIREMENTS in man dsh' }],
]);

function bySysctl(cause: string, setting: string): { cause: string; fix: string } {
  const script = `echo ${setting} >>/etc/sysctl.d/99-zz-dsh.conf && sysctl -w ${setting}`;
  return { cause, fix: `${AS_ROOT} sh -c '${script}'` };
}

/** Says what a node lacks if it cannot intercept system calls. Without ptrace, only `localhost` is affected. */
export function describeDegradedNode(obstacle: string): string {
  return `localhost is the node's own, and file watchers, directory locks and sync may not reach your files, because ${obstacle}`;
}

/** The advice for a degraded node. */
export const DEGRADED_FIX = 'placement skips such nodes unless you set DSH_ALLOW_DEGRADED=1';
