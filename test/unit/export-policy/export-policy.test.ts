/** Tests which rules the agent derives from a home directory and a command. */
import { mkdirSync, mkdtempSync, symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { commandFields } from '../../../src/core/wire/command.ts';
import { encodeFields } from '../../../src/core/wire/field-list.ts';
import {
  type CommandContext,
  readCommandContext,
} from '../../../src/export-policy/command-grants.ts';
import { createRuleFinder } from '../../../src/export-policy/export-policy.ts';
import { parseMountTable } from '../../../src/os/mounts/mount-table.ts';
import { applyMounts } from '../../../src/export-policy/path-aliases.ts';
import { createSessionRules } from '../../../src/agent/filesystem/session/session-rules.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { writeWithParents } from '../../fixtures/write-file.ts';

const parent = createTemporaryDirectory();
let home: string;
let findRules: (context?: Partial<CommandContext>) => Promise<string[]>;

beforeEach(() => {
  home = mkdtempSync(`${parent}/home-`);
  const finder = createRuleFinder(home);
  const mountState = {};
  const defaults = {
    variables: {},
    argv: [],
    programDirectory: '',
    isJupyter: false,
    hasPrivateUmask: false,
  };
  findRules = async (context) => {
    const rules = await finder({ ...defaults, directory: home, ...context }, [], mountState);
    return rules.map((rule) => rule.replace(home, '~'));
  };
});

function write(name: string, text = ''): void {
  writeWithParents(`${home}/${name}`, text);
}

function link(name: string, target: string): void {
  mkdirSync(dirname(`${home}/${name}`), { recursive: true });
  symlinkSync(target, `${home}/${name}`);
}

test('follows chains of links, also to files that do not exist, and notices new links', async () => {
  await findRules();
  link('.bashrc', 'current/bashrc');
  link('current', 'dotfiles');
  link('.config', 'dotfiles/config');
  link('dotfiles/config/systemd/user/a.service', `${home}/units/a`);
  link('.ssh/id_work', '../keys/work');
  await expect
    .poll(() => findRules())
    .toEqual(
      expect.arrayContaining([
        'read-only ~/dotfiles/bashrc',
        'read-only ~/current',
        'read-only ~/units/a',
        'secret ~/dotfiles/config/gh',
        'private ~/dotfiles/config/*',
        'secret ~/keys/work',
      ]),
    );
});

test('protects the files that start-up files run', async () => {
  write('.bashrc', '[ -f ~/.aliases ] && . ~/.aliases\nsource "$HOME/x/env"\n# . ~/old');
  const rules = await findRules();
  expect(rules).toEqual(expect.arrayContaining(['read-only ~/.aliases', 'read-only ~/x/env']));
  expect(rules).not.toContain('read-only ~/old');
});

test("does not let a link extend a grant to another program's files", async () => {
  link('.tool', 'dotfiles/tool');
  link('.cargo', 'dotfiles/tool');
  link('.m2/repository', '../.other');
  link('.env', '.other');
  link('.honest', 'elsewhere');
  const rules = await findRules({ variables: { VIRTUAL_ENV: `${home}/.env:${home}/.honest` } });
  expect(rules).toContain('usable ~/elsewhere');
  expect(rules).not.toContain('usable ~/dotfiles/tool');
  expect(rules).not.toContain('usable ~/.other');
});

test("keeps a link's target from injecting a control command", async () => {
  link('.tool', 'a\n1 add-rule allow /');
  expect((await findRules()).join()).not.toContain('\n');
});

test('grants the repository and the toolchains, but not the files next to bin', async () => {
  write('.work/repo/.git');
  const variables = { PATH: `/usr/bin:${home}/.tool/bin` };
  const rules = await findRules({ directory: `${home}/.work/repo/src`, variables });
  expect(rules).toEqual(expect.arrayContaining(['usable ~/.work/repo', 'usable ~/.tool/lib']));
  expect(rules).not.toContain('usable ~/.tool');
});

test('lets nodes read only the settings of package managers, also behind links', async () => {
  write('.m2/settings.xml', '<settings><offline/></settings>');
  link('.config/pip/pip.conf', '../../dotfiles/pip.conf');
  link('Downloads', 'elsewhere');
  const rules = await findRules({ hasPrivateUmask: true });
  expect(rules).toEqual(
    expect.arrayContaining(['private ~/dotfiles/pip.conf', 'private ~/elsewhere']),
  );
  expect(rules).toEqual(
    expect.arrayContaining(['readable ~/dotfiles/pip.conf', 'readable ~/.m2/settings.xml']),
  );
  expect(rules).not.toContain('readable ~/.jupyter/jupyter_config.py');
});

test.for([
  ['jupyter lab', true],
  ['/opt/env/bin/jupyter-notebook', true],
  ['python3.12 -u -m jupyterlab', true],
  ['uv run jupyter lab', true],
  ['uv run --with jupyter python -m jupyter lab', true],
  ['uv run --with jupyter python train.py', false],
  ['cat jupyter', false],
  ['python jupyter_to_pdf.py', false],
  ['python train.py -m jupyter', false],
  ['./jupyter/build.sh', false],
  ['jupyter-helper.sh', false],
] as const)('whether %s is Jupyter: %s', ([line, isJupyter]) => {
  const command = encodeFields(commandFields, { arguments: line.split(' ') });
  expect(readCommandContext(command, '/').isJupyter).toBe(isJupyter);
});

test('follows relocations, except into a scratch directory', async () => {
  const variables = { XDG_CONFIG_HOME: '/nonexistent/config', HOME: '/tmp/scratch' };
  const rules = await findRules({ variables });
  expect(rules).toContain('read-only /nonexistent/config/systemd');
  expect(rules.join()).not.toContain('/tmp/scratch');
  expect(
    await findRules({ variables: { HOME: '/nonexistent/home', ZDOTDIR: '/nonexistent/zsh' } }),
  ).toEqual(
    expect.arrayContaining(['secret /nonexistent/home/.ssh', 'read-only /nonexistent/zsh/.zshrc*']),
  );
});

test('repeats rules for other mounts of the same directories', () => {
  const mounts = parseMountTable(`1 0 8:1 / / rw - ext4 /dev/a rw
2 1 8:2 / /data rw - ext4 /dev/b rw
3 1 8:2 /users /home rw - ext4 /dev/b rw
4 1 8:2 /users/ann/.aws/sso /mnt rw - ext4 /dev/b rw
5 1 8:2 /other /srv rw - ext4 /dev/b rw`);
  const rules = applyMounts([{ kind: 'secret', path: '/home/ann/.aws' }], mounts);
  expect(rules.map(({ path }) => path)).toEqual(['/home/ann/.aws', '/data/users/ann/.aws', '/mnt']);
});

test('sends a file server only the differences between commands', () => {
  const sent: string[] = [];
  const apply = createSessionRules((command) => sent.push(command));
  const rules = ['a', 'b'];
  apply(rules)();
  apply(rules)();
  expect(sent.splice(0)).toEqual(['add-rule a', 'add-rule b']);
  apply(['a']);
  apply(['a', 'c'])();
  expect(sent).toEqual(['remove-rule b', 'add-rule c', 'remove-rule c']);
});

test('commands with different arguments share their rules until a named link changes', async () => {
  const finder = createRuleFinder(home);
  const context = {
    directory: home,
    variables: { KRB5CCNAME: `${home}-tickets` },
    programDirectory: '',
    isJupyter: false,
    hasPrivateUmask: false,
  };
  const find = (word: string) => finder({ ...context, argv: [Buffer.from(word)] }, [], context);
  expect(await find('a.c')).toBe(await find('b.c'));
  symlinkSync(`${home}-moved`, `${home}-tickets`);
  expect(await find('b.c')).toContain(`secret ${home}-moved`);
});

test('lets a handed-over job use its store, wherever that is', async () => {
  const snapshot = `${home}/.volume/dsh-snapshots/jobs/0123456789ab-Xq3TfA/project/app`;
  const rule = 'usable ~/.volume/dsh-snapshots';
  expect(await findRules({ variables: { DSH_SNAPSHOT: snapshot } })).toContain(rule);
  expect(await findRules()).not.toContain(rule);
});
