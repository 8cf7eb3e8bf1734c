/**
 * Checks that commands through `dsh --sync` leave what local runs would have left. Each random history
 * runs twice: in a project with two nodes, and in a twin directory that dsh never sees.
 */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isInTree } from '../../../src/project/files/names.ts';
import type { PreparedWorkspace } from '../../../src/sync/protocol.ts';
import { LocalSync, useLocalSync } from '../../fixtures/local-sync.ts';

const RUNS = Number(process.env['DSH_TEST_SYNC_RUNS'] ?? 25);
/** git ignores `out` and `*.pt`. Some of these are the directories of others. */
const NAMES = ['a', 'b', 'a/x', 'd/x', 'd/y', 'd/e/z', 'out/m', 'out/s/n', 'c.pt', 'd/w.pt'];
/** For each ignore rule, what `--include` calls it, and the names that it hides. */
const RULES = { out: /^out(?:\/|$)/, '*.pt': /\.pt$/ };

/** The scripts, for a name that is to be written, one that exists, and one that has never been used. */
const scripts = {
  write: ({ target, unused }: Operands) => `${makeRoom(target)}; echo ${unused} >${target}`,
  link: ({ target, unused }: Operands) => `${makeRoom(target)}; ln -s ./${unused} ${target}`,
  mkdir: ({ target }: Operands) => `${makeRoom(target)}; mkdir ${target}`,
  append: ({ file, unused }: Operands) => `echo ${unused} >>${file}`,
  touch: ({ file }: Operands) => `touch ${file}`,
  chmod: ({ file }: Operands) =>
    `if [ -x ${file} ]; then chmod -x ${file}; else chmod +x ${file}; fi`,
  changeCtime: ({ file }: Operands) => `ln ${file} alias; rm alias`,
  copyWithTime: ({ file, unused }: Operands) => `cp -p ${file} ${unused}`,
  unpack: ({ unused, index }: Operands) => `echo old >${unused}; touch -d @${index} ${unused}`,
  remove: ({ entry }: Operands) => `rm -r ${entry}`,
  rename: ({ entry, unused }: Operands) => `mv ${entry} ${unused}`,
  // New contents get a new time by design, which a local run gives them only like this.
  overwrite: ({ file, target }: Operands) =>
    `mv ${file} moving; ${makeRoom(target)}; mv moving ${target}; touch ${target}`,
};

interface Operands {
  readonly target: string;
  readonly file: string;
  readonly entry: string;
  readonly unused: string;
  readonly index: number;
}

const operations = fc.array(
  fc.record({
    type: fc.constantFrom('write', 'write', ...(Object.keys(scripts) as (keyof typeof scripts)[])),
    index: fc.nat(999),
  }),
  { maxLength: 4 },
);
const steps = fc.record({
  edits: operations,
  command: operations,
  node: fc.constantFrom('one', 'two'),
  /** What the user answers if dsh asks about a rule. */
  includes: fc.boolean(),
  isRenamed: fc.constantFrom(false, false, false, true),
  /** Whose cached listings get damaged while the command runs. */
  damaged: fc.constantFrom('nobody', 'caller', 'node'),
});
type Step = typeof steps extends fc.Arbitrary<infer Value> ? Value : never;

function makeRoom(name: string): string {
  const parents = name.split('/').map((_, at, parts) => parts.slice(0, at).join('/'));
  const clear = parents.slice(1).map((each) => `[ -d ${each} ] || rm -f ${each}; `);
  return `${clear.join('')}rm -rf ${name}; mkdir -p ${dirname(name)}`;
}

class World extends LocalSync {
  readonly twin = `${this.home}/twin`;
  root = this.project;
  readonly answers = new Map<string, 'included' | 'left out'>();
  #serial = 0;

  constructor() {
    super();
    fs.mkdirSync(this.twin);
    for (const root of [this.project, this.twin]) {
      this.shell("printf '/out\\n*.pt\\n' >.gitignore", root);
    }
  }

  rename(): void {
    fs.renameSync(this.root, `${this.root}-renamed`);
    this.root += '-renamed';
  }

  /** Returns the user's answer about the rule that hides a name, if one does. */
  findAnswer(name: string) {
    const rule = Object.entries(RULES).find(([, pattern]) => pattern.test(name))?.[0];
    return rule === undefined ? 'copied' : this.answers.get(rule);
  }

  /** Decides about the rules that a message names, and returns the options of the next command. */
  answer(message: string, includes: boolean): string[] {
    const list = /git ignores: (.*?);/.exec(message)?.[1] ?? expect.fail(message);
    const rules = Object.keys(RULES).filter((rule) => list.includes(rule));
    for (const rule of rules) {
      expect(this.answers.has(rule), `${rule} is asked about once`).toBe(false);
      this.answers.set(rule, includes ? 'included' : 'left out');
    }
    if (!includes) this.uninclude('--ignored', this.root);
    return includes ? rules : [];
  }

  /** Performs operations in the twin and in `root`, which is the project or a workspace. */
  perform(list: Step['edits'], root: string): void {
    for (const { type, index } of list) {
      this.#serial += 1;
      const all = listEntries(this.twin).filter(({ name }) => name !== '.gitignore');
      // Each machine has files of its own where they are left out, so only writing those is the same.
      // An ignored directory stays where it is made until it has a file, which takes an answer.
      const isUsable = ({ name }: { name: string }) =>
        ['copied', 'included'].includes(this.findAnswer(name) ?? '');
      const entries = all.filter(({ name }) =>
        all.every((each) => !isInTree(each.name, name) || isUsable(each)),
      );
      const pick = (names: readonly string[]) => names[index % names.length];
      const file = pick(entries.filter(({ stats }) => stats.isFile()).map(({ name }) => name));
      const entry = pick(entries.map(({ name }) => name));
      const operands = { target: pick(NAMES)!, unused: `n${this.#serial}`, index };
      const isPossible =
        file && entry && (type !== 'mkdir' || this.findAnswer(operands.target) !== undefined);
      const script = scripts[isPossible ? type : 'write']({
        ...operands,
        file: file!,
        entry: entry!,
      });
      for (const each of [this.twin, root]) this.shell(`${this.#awaitTick()}; ${script}`, each);
    }
  }

  /** Returns a script that waits for the filesystem's clock, so that no two operations have one time. */
  #awaitTick(): string {
    const [before, after] = [`${this.home}/before`, `${this.home}/after`];
    return `: >${before}; until : >${after}; [ ${after} -nt ${before} ]; do :; done`;
  }

  /** Describes the copied set: each name with its contents, and for a file, how many others are older. */
  describe(root: string): string[] {
    const kept = listEntries(root).filter(({ name }) => this.findAnswer(name) !== 'left out');
    // A directory that is ignored, or may have files that are left out, counts through its contents.
    const isOptional = (name: string) =>
      this.findAnswer(name) === undefined || this.answers.get('*.pt') === 'left out';
    const entries = kept.filter(({ name, stats }) => !stats.isDirectory() || !isOptional(name));
    const files = entries.filter(({ stats }) => stats.isFile());
    return entries.map(({ name, stats }) => {
      if (stats.isDirectory()) return `${name}/`;
      if (stats.isSymbolicLink()) return `${name} -> ${fs.readlinkSync(`${root}/${name}`)}`;
      const rank = files.filter((other) => other.stats.mtimeNs < stats.mtimeNs).length;
      const contents = JSON.stringify(fs.readFileSync(`${root}/${name}`, 'utf8'));
      return `${name} ${contents} executable: ${(stats.mode & 0o100n) > 0n}, older files: ${rank}`;
    });
  }
}

function listEntries(root: string, prefix = ''): { name: string; stats: fs.BigIntStats }[] {
  const names = fs.readdirSync(`${root}/${prefix}`).filter((name) => name !== '.git');
  return names.sort().flatMap((base) => {
    const name = prefix + base;
    const stats = fs.lstatSync(`${root}/${name}`, { bigint: true });
    return [{ name, stats }, ...(stats.isDirectory() ? listEntries(root, `${name}/`) : [])];
  });
}

/** Prepares a command, and answers dsh's question if it refuses. */
async function prepare(world: World, { node, includes }: Step): Promise<PreparedWorkspace> {
  const options = { node, directory: world.root };
  try {
    return await world.request(options);
  } catch (error) {
    const includedPaths = world.answer((error as Error).message, includes);
    return await world.request({ ...options, includedPaths });
  }
}

async function runStep(world: World, step: Step): Promise<void> {
  const { edits, command, node, includes, damaged, isRenamed } = step;
  if (isRenamed) world.rename();
  world.perform(edits, world.root);
  const prepared = await prepare(world, step);
  expect(world.describe(prepared.directory), 'what the command sees').toEqual(
    world.describe(world.twin),
  );

  world.perform(command, prepared.directory);
  if (damaged === 'caller') world.damageListings();
  if (damaged === 'node') {
    world.shell('find nodes -name "listing.*" -exec truncate -s -5 {} +', world.home);
  }
  await world.request({ node, prepared });
  const [failure] = world.failures.splice(0);
  if (failure !== undefined) {
    const includedPaths = world.answer(failure, includes);
    const options = { node, directory: world.root, includedPaths };
    await world.request({ node, prepared: await world.request(options) });
  }
  expect(world.describe(world.root), 'what it leaves').toEqual(world.describe(world.twin));
  expect(world.failures).toEqual([]);
}

async function checkHistories(setUp: (world: World) => void): Promise<void> {
  const histories = fc.array(steps, { minLength: 3, maxLength: 10, size: 'max' });
  const property = fc.property(histories, async (history) => {
    const world = new World();
    setUp(world);
    for (const step of history) await runStep(world, step);
  });
  await fc.assert(property, { numRuns: RUNS, endOnFailure: true });
}

useLocalSync();

const options = { tags: ['slow', 'rsync'], timeout: 120_000 + RUNS * 20_000 };

test('the project ends up as after local runs, except for what is left out', options, () =>
  checkHistories(() => {}),
);

test(
  'so it does on nodes with uutils',
  { ...options, tags: [...options.tags, 'uutils-root'] },
  () => checkHistories((world) => world.installUutils()),
);
