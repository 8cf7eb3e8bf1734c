/** Generates random histories of edits and `--sync` commands, with an upgrade in the middle. */
import * as fc from 'fast-check';
import type { StoredState } from './stored-states.ts';

/** A change that the user makes, or that a remote command makes. */
interface Step {
  readonly isRemote: boolean;
  readonly type: keyof typeof scripts;
  readonly name: string;
}

const HISTORY_COUNT = Number(process.env['DSH_TEST_UPGRADE_RUNS'] ?? 8);

const scripts = {
  write: (name: string, text: string) => `mkdir -p d; echo ${text} >${name}`,
  append: (name: string, text: string) => `mkdir -p d; echo ${text} >>${name}`,
  chmod: (name: string) => `[ ! -e ${name} ] || chmod +x ${name}`,
  remove: (name: string) => `rm -f ${name}`,
};

const steps = fc.array(
  fc.record({
    isRemote: fc.boolean(),
    type: fc.constantFrom(...(Object.keys(scripts) as Step['type'][])),
    name: fc.constantFrom('edited', 'deleted', 'new', 'd/x', 'd/y'),
  }),
  { minLength: 3, maxLength: 7 },
);

const LIST = "find . -name .git -prune -o -type f -printf '%p %m ' -exec sha1sum {} ';' | sort";

/** Returns histories, each of which must leave both sides like a twin where everything ran locally. */
export async function generateHistories(): Promise<StoredState[]> {
  const pairs = await fc.sample(fc.tuple(steps, steps), { numRuns: HISTORY_COUNT });
  return pairs.map(([before, after], index) => {
    // 0b923713 never removed the user's own files for a command.
    const supported = before.filter(({ isRemote, type }) => !isRemote || type !== 'remove');
    return {
      name: `history-${index}`,
      create: `cp -r . $PWD.twin; dsh --sync -H h2 true; ${formatSteps(supported, 'old')}`,
      use: `${formatSteps(after, 'new')}; (cd $PWD.twin; ${LIST}) >$PWD.list
        dsh --sync -H h2 --sh "${LIST}" | diff $PWD.list - && ${LIST} | diff $PWD.list - && echo equal`,
      expected: 'equal',
    };
  });
}

function formatSteps(history: readonly Step[], label: string): string {
  const commands = history.map(({ isRemote, type, name }, index) => {
    const script = scripts[type](name, `${label}${index}`);
    const command = isRemote ? `dsh --sync -H h2 --sh '${script}' || echo failed` : script;
    return `${command}; (cd $PWD.twin; ${script})`;
  });
  return [':', ...commands].join('; ');
}
