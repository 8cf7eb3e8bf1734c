/** Tests that neither a Makefile nor its recipes can tell dsh-make from make, and tests dsh-make's own options. */
import { rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { makeVersions } from '../../fixtures/make-versions.ts';
import { readElf } from '../../fixtures/release-checks.ts';
import { type ClientResult, prepareClient, waitForExit } from '../client/client.ts';

const dsh = await prepareClient();
const programs = dirname(dsh.path);

/** Runs a bash script. DSH_LOCAL avoids the notice that no daemon is running, if a busy host makes a command long. */
function run(script: string, environment = {}, pathPrefix = ''): Promise<ClientResult> {
  const PATH = `${pathPrefix}${programs}:${dsh.environment['PATH']}`;
  const env = { PATH, DSH_LOCAL: '1', DSH_AGENT_IDLE: '1', ...environment };
  return waitForExit(dsh.shell(script, { env }));
}

const inspection = `
$(info [$(MAKEFLAGS)] [$(MFLAGS)] $(MAKE) $(SHELL) $(origin SHELL) $(.SHELLFLAGS) $(MAKEFILE_LIST))
$(info $(sort $(.VARIABLES)) $(LD_PRELOAD) $(shell env | grep -v ^_= | sort))
all: inner ; +@cd . && $(MAKE) inner
inner:
\t@env -u _
\t@export -p | grep -vw _; ls /proc/self/fd; grep -E '^Sig(Blk|Ign)' /proc/self/status`;

/** A Makefile, and the script that runs it with $M. */
const cases: Readonly<Record<string, readonly [rules: string, script?: string]>> = {
  'variables and the environment': [inspection],
  'options and overrides': [inspection, '$M -ks X=1 SHELL=bash; $M -n; $M -v; $M -- --help'],
  "the user's LD_PRELOAD": [inspection, 'LD_PRELOAD=libm.so.6 $M; LD_PRELOAD= $M'],
  'exported functions': ['SHELL = bash\nall: ; @f', 'f() { echo f; }; export -f f; $M'],
  'programs that cannot start': [
    'all:\n\t-missing\n\t-./Makefile\n\t-/\n\t-./orphan\n\t-kill -TERM $$$$',
    `echo '#!/missing' >orphan; chmod +x orphan; $M; $M SHELL=missing`,
  ],
  'a remade Makefile': [
    'all: ; @echo $(X) $(MAKE_RESTARTS); rm x.mk\n-include x.mk\nx.mk: ; echo X=1 >$@',
  ],
  'synchronized output': ['all: ; @echo 1; echo 2 >&2', '$M -j2 -O'],
  'closed descriptors': ['all: ; @ls /proc/self/fd >&2', '$M <&- >&-'],
};

for (const { name, pathPrefix, tags } of makeVersions) {
  describe(name, { tags }, () => defineTests(pathPrefix));
}

function defineTests(pathPrefix: string): void {
  /** The first run measures each command, and the second starts short commands directly. */
  async function expectSameResult(rules: string, script = '$M'): Promise<void> {
    writeFileSync(`${dsh.directory}/Makefile`, `${rules}\n`);
    rmSync(`${dsh.agentPath}.history`, { force: true });
    const expected = await run(`M=make; ${script}`, {}, pathPrefix);
    expect(expected.stdout + expected.stderr).not.toBe('');
    for (let round = 0; round < 2; round += 1) {
      expect(await run(`M=dsh-make; ${script}`, {}, pathPrefix)).toEqual(expected);
    }
  }

  test.each(Object.entries(cases))('gives the same result with %s', (_, [rules, script]) =>
    expectSameResult(rules, script),
  );

  test('gives the same result with random commands', async () => {
    writeFileSync(`${dsh.directory}/bare`, 'printf "<%s>" "$@"; echo\n', { mode: 0o755 });
    const program = fc.constantFrom('echo', 'echo -e', './bare', 'a=b echo', "'echo'");
    const plain = [' ', ' ', '\t', 'a', '=', "'' ", "'b\\t; c'", '\\\\t', '\\ ', '\\;', '\\\n\t'];
    const rest = fc.array(fc.constantFrom(...plain, '"d\\te"', '~', '!', '#', '-', '@'), {
      maxLength: 6,
    });
    const commands = await fc.sample(fc.tuple(program, rest), { numRuns: 150 });
    await expectSameResult(
      `all:\n${commands.map(([name, pieces]) => `\t-${name} ${pieces.join('')}z\n`).join('')}`,
    );
  });

  test.for(['-fsanitize=address', '-static'])(
    'gives the same result with a shell built with %s',
    async (option, { skip }) => {
      const source = 'int main(void) { return getenv("LD_PRELOAD") != 0; }';
      const { status } = await run(
        `cc -include stdlib.h ${option} -xc -o bash - <<<'${source}' && ./bash`,
      );
      skip(status !== 0, `the compiler does not support ${option}`);
      await expectSameResult('all:\n\t./bash\n\tcd . && ./bash');
      expect((await run('dsh-build ./bash')).stderr).toMatch(
        /^dsh-build: .*; building locally .*\n$/,
      );
    },
  );
}

test('the build hook depends on no version of the C library', () => {
  expect(readElf('--dyn-syms', `${programs}/dsh-hook.so`)).not.toMatch(
    /(?<!dlsym)@GLIBC|__isoc|alloc\b|stat\b|UND \w+64$/m,
  );
});

test('the build hook loads from a directory with a space in its name', async () => {
  const script = `cp -rL ${programs}/dsh-{make,hook.so} "$(mkdir 'a b' && echo 'a b')"
    'a b'/dsh-make -f - <<<'all: ; @grep -cm1 dsh-hook /proc/$$$$/maps; :'`;
  expect(await run(script)).toMatchObject({ status: 0, stdout: '1\n', stderr: '' });
});

test("--help adds dsh's part to make's", async () => {
  const { stdout } = await run('dsh-make --help');
  expect(stdout.replace((await run('make --help')).stdout, '')).toMatch(
    /^\ndsh-make .*--dsh-trace=FILE/s,
  );
});

test.each([
  ['dsh-make --dsh-typo', 125],
  ['dsh-make --dsh-trace', 125],
  ['dsh-make --dsh-trace=/missing/x', 125],
  ['dsh-make --dsh-exclude=', 125],
  ['DSH_LOCAL=maybe dsh-make', 125],
  ['DSH_NO_RERUN=maybe dsh-make', 125],
  ['DSH_LEASE=soon dsh-make', 125],
  ['dsh-build', 125],
  ['dsh-build -j4', 125],
  ['dsh-build missing', 127],
])('%s fails with one line', async (script, status) => {
  expect(await run(script)).toMatchObject({
    status,
    stdout: '',
    stderr: expect.stringMatching(/^dsh-(make|build): .*\n$/),
  });
});
