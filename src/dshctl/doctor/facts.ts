/** What `probe.ts` finds out on a node, and prints as one line of JSON. */
import { readFileSync, statSync } from 'node:fs';
import * as v from 'valibot';
import { type Infer, unsigned } from '../../core/schema.ts';
import { aboutSchema } from '../../core/wire/control-report.ts';

/** Before the line, since start-up files of the login shell may print other text. */
export const FACTS_MARK = 'dsh-doctor-facts:';

/** The input of the probe, which is put before its program text. */
export interface ProbeRequest {
  /** The shell command that starts dshexec there. */
  readonly dshexec: string;
  /** Only nodes that share your files have this directory. Undefined: do not look for it. */
  readonly directory: string | undefined;
  /** The caller's readRoot(). Undefined: commands use the node's own system. */
  readonly root: string | undefined;
}

/** Equal on nodes that have the same root directory, as containers of one machine can. */
export function readRoot(): string {
  const { dev, ino } = statSync('/');
  return `${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8')} ${dev} ${ino}`;
}

export type NodeFacts = Infer<typeof nodeFactsSchema>;
export type DaemonFacts = NodeFacts['daemon'];

/** Only what the checks read, with any state, because the daemon may be of another version. */
const nodeSchema = v.object({
  name: v.string(),
  self: v.boolean(),
  state: v.string(),
  route: v.exactOptional(v.string()),
  gpus: v.exactOptional(v.array(v.object({ index: unsigned, state: v.string() }))),
});

export const nodeFactsSchema = v.object({
  uid: unsigned,
  user: v.string(),
  /** `null` if dshexec does not print its version. */
  dshVersion: v.nullable(v.string()),
  daemon: v.object({
    /** `absent`: no daemon listens; `mute`: one listens but does not answer in time. */
    state: v.picklist(['answers', 'mute', 'absent']),
    /** The socket at which it answers, or all that were tried. */
    sockets: v.array(v.string()),
    about: v.exactOptional(aboutSchema),
    nodes: v.exactOptional(v.array(nodeSchema)),
  }),
  /** Why the probe could not write in the directory, such as `ENOENT`; '' if it could. */
  directoryError: v.string(),
  /** Why commands there cannot see your files; '' if they can. */
  filesRefusal: v.string(),
  /** The node's wall clock at the end of the probe, and how long the probe has run by then. */
  clockMs: v.number(),
  tookMs: v.number(),
});
