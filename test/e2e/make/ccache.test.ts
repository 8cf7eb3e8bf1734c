/** Tests that ccache in front of a compiler shim never returns the objects of an earlier compiler. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

/**
 * `install_compiler DIRECTORY VERSION` creates a gcc whose version shows only in its objects. `build`
 * prints the object's version, and how often a compiler has run through dsh.
 */
const functions = String.raw`real=$(command -v gcc)
  export XDG_DATA_HOME=$PWD CCACHE_DIR=$PWD/cache
  install_compiler() {
    mkdir -p $1
    printf '#!/bin/sh\nreadlink /proc/$PPID/exe >>parents\nexec %s -Wa,--defsym,version_%s=1 "$@"\n' $real $2 >$1/gcc
    chmod +x $1/gcc
  }
  build() { : >parents; "$@" -c -o a.o; echo $(nm a.o | sed -n 's/.*version_//p'):$(grep -c '/dsh[^/]*$' parents); }
  install_compiler old 1
  mkdir links; ln -s $(command -v ccache) links/gcc
  echo 'int a;' >a.c; echo .text >a.s; touch -d yesterday a.c a.s
  dshctl shims compilers --dir shims gcc >/dev/null
  PATH=$PWD/shims:$PWD/new:$PWD/old:$PATH`;

const cached = /^1:1 1:0 22:1 22:0 333:1$/;
const uncached = /^1:1 1:1 22:1 22:1 333:1$/;
/** Whether these compilations are cached may depend on the version of ccache. */
const current = /^1:1 1:\d 22:1 22:\d 333:1$/;

describe('ccache in front of a shim', { tags: ['openssh-server', 'gcc', 'ccache'] }, () => {
  let lab: Lab;
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 1 });
  });
  afterAll(async () => lab.close());

  function run(script: string): Promise<CommandResult> {
    const directory = createTemporaryDirectory();
    return lab.runFrom('h1', ['sh', '-ec', `${functions}\n${script}`], { directory });
  }

  test.for([
    ['ccache gcc a.c', cached],
    ['dsh-build ccache gcc a.c', cached],
    ['ccache $PWD/shims/gcc -MD -Wall -Werror a.c', cached],
    ['env PATH=$PWD/links:$PATH gcc a.c', cached],
    ['env CCACHE_PREFIX=dsh ccache gcc a.c', cached],
    ['env CCACHE_SLOPPINESS=time_macros ccache gcc a.c', current],
    ['env CCACHE_DEPEND=1 ccache gcc -MD a.c', uncached],
    ['ccache gcc a.s', uncached],
  ] as const)('notices a new compiler: %s', async ([command, expected]) => {
    const build = `build ${command}`;
    const { status, stdout, stderr } = await run(`${build}; ${build}
      install_compiler old 22; ${build}; ${build}
      install_compiler new 333; ${build}`);
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(stdout.trim().replaceAll('\n', ' ')).toMatch(expected);
  });

  test('leaves the preprocessor output that the user asks for unchanged', async () => {
    const result = await run('ccache gcc -E -P a.c');
    expect(result).toMatchObject({ status: 0, stdout: 'int a;\n' });
  });

  test('fails if a prefix command hides ccache from the shim', async () => {
    const result = await run('CCACHE_PREFIX=dsh ccache gcc -c a.s');
    expect(result).toMatchObject({
      status: 125,
      stderr: expect.stringContaining('if prefix_command is set'),
    });
  });
});
