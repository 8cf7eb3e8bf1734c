/**
 * Tests a build as most users run it: on a node that does not have the source tree, and so reads and
 * writes it through file forwarding. Unlike the tests on separate hosts, this one needs no root.
 */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { privatePaths } from '../../../src/installation/private-directory.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { shellQuote } from '../../../tools/lab/configuration.ts';
import { writeProgram } from '../../../tools/lab/demo/program.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { startLab, transport } from '../../fixtures/ssh-lab.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();
const source = `${directory}/source`;
// The build needs nothing that a kernel before Linux 5.9 lacks.
const make = `DSH_ALLOW_DEGRADED=1 dsh-make -s -j8 --dsh-exclude=h1 CC=${directory}/logging-cc`;
let lab: Lab;

describe(`a node without the source tree, ${transport}`, {
  tags: ['fuse', 'unshare-keep-caps'],
}, () => {
  beforeAll(async () => {
    writeProgram(source, { paddingFunctions: 100 });
    const compiler = '#!/bin/sh\necho $(stat -fc %T .) "$@"\nexec cc "$@"\n';
    writeFileSync(`${directory}/logging-cc`, compiler, { mode: 0o755 });
    lab = await startLab({ hosts: 2, dshexec: writeHidingDshexec() });
  });
  afterAll(() => lab.close());

  test('has none of the files by itself', async () => {
    expect(await run('dsh -H h2 --no-mount ls -A')).toBe('');
  });

  test('builds the same files as a direct build, and then sees an edit', async () => {
    const direct = await run('make -s -j2; cksum *.o program; make -s clean');
    expect(await run(make)).toMatch(/^fuse.* -c /m);
    expect(await run('make -q; cksum *.o program')).toBe(direct);

    expect(await run(`sed -i 's/"small"/"large"/' small.c; ${make}`)).toMatch(/^fuse.* small\.c$/m);
    expect(await run('./program')).toBe('eight large files were compiled and linked together \n');
  });

  const dsh = 'DSH_ALLOW_DEGRADED=1 dsh -H h2';
  const findAssembly = String.raw`2>&1 | grep -o '[^ "]*\.s\b' | head -1`;
  const onNode = /^\/\.dsh\/tmp-\d+\//;

  test.for([
    ['gcc', onNode],
    ['env nice cc -flto', onNode],
    ['env TMPDIR=/var/tmp gcc', /^\/var\/tmp\//],
    ['env TMP=/var/tmp gcc', /^\/var\/tmp\//],
    ['env TEMP=/var/tmp gcc', /^\/var\/tmp\//],
    ['gcc -save-temps', /^small/],
  ] as const)('%s has its temporary files at %s', async ([compiler, path]) => {
    expect(await run(`${dsh} ${compiler} -### -c small.c ${findAssembly}`)).toMatch(path);
  });

  test('Clang has its temporary files on the node', { tags: ['clang'] }, async () => {
    const compile = 'clang -v -no-integrated-as -c small.c -o /dev/null';
    expect(await run(`${dsh} ${compile} ${findAssembly}`)).toMatch(onNode);
  });

  test('other programs get the environment unchanged', async () => {
    const script = 'gcc -c small.c; { set; env; } | grep -E "^(TMP|LD_PRELOAD|DSH_BUILD)"; :';
    expect(await run(`${dsh} sh -c '${script}'`)).toBe('');
  });

  test.for([
    ['the compiler', 'kill -9 $PPID'],
    ['the client', 'touch started; sleep 200'],
  ])('the temporary files are removed after %s is killed', async ([, action]) => {
    writeFileSync(`${source}/wrapper`, `ls $TMP/*.s >seen; ${action}`);
    const script = `rm -f seen started; ${dsh} gcc -wrapper sh,wrapper -c small.c &
      ${action!.includes('started') ? 'until [ -e started ]; do sleep 0.1; done; kill -9 $!' : ''}
      wait; while ${dsh} ls /.dsh | grep -q tmp-; do sleep 0.1; done; cat seen`;
    expect(await run(script)).toMatch(onNode);
  });
});

/** Returns a dshexec that sees an empty source directory, and has an empty cache. */
function writeHidingDshexec(): string {
  const userOptions = process.getuid!() === 0 ? '' : '--map-current-user --keep-caps';
  const dshexec = shellQuote(`${projectDirectory}/bin/dshexec`);
  const cache = privatePaths.persistent();
  const hide = `mkdir -pm 700 ${cache}; mount -t tmpfs -o mode=700 none ${cache}
    mount -t tmpfs none ${source}; exec setpriv --inh-caps=-all ${dshexec} "$@"`;
  const script = `#!/bin/sh\nexec unshare --mount ${userOptions} sh -ec ${shellQuote(hide)} sh "$@"\n`;
  writeFileSync(`${directory}/dshexec`, script, { mode: 0o755 });
  return `${directory}/dshexec`;
}

async function run(script: string): Promise<string> {
  const options = { directory: source, timeoutMs: 240_000 };
  const { status, stdout, stderr } = await lab.runFrom(
    'h1',
    ['sh', '-ec', `unset TMPDIR; ${script}`],
    options,
  );
  expect(status, stderr).toBe(0);
  return stdout;
}
