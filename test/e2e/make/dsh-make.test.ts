/**
 * Tests that Makefiles behave the same under dsh-make as under make, on nodes that have none of the
 * caller's files.
 */
import { writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { unpackSource } from '../../../tools/bench/source-tree.ts';
import { useForwardingLab, forwardingTags } from '../../fixtures/forwarding-lab.ts';

/**
 * A busy loop that takes long enough for similar recipe commands to run remotely from the second
 * one on.
 */
const work = 'i=0; while [ $$i -lt 100000 ]; do i=$$((i+1)); done;';

/** Test cases: the rules of a Makefile, and optionally the shell command that invokes make. */
const makefiles: Readonly<Record<string, readonly [rules: string, invocation?: string]>> = {
  'a failing recipe': ['a b c d: ; @$(W) echo $@; test $@ != b', '$MAKE -k'],
  'a recipe killed by a signal': ['a b c d: ; @$(W) kill -SEGV $$$$', '$MAKE -k'],
  '.ONESHELL': ['.ONESHELL:\na b c d:\n\t@$(W)\n\tx=$@\n\techo $$x'],
  '.POSIX': ['.POSIX:\na b c d: ; @$(W) false; echo not reached', '$MAKE -k'],
  '.SHELLFLAGS': ['.SHELLFLAGS = -ec\na b c d: ; @$(W) false; echo not reached', '$MAKE -k'],
  '.DELETE_ON_ERROR': ['.DELETE_ON_ERROR:\na b c d: ; @$(W) echo >$@; false', '$MAKE -k; ls'],
  bash: ['SHELL = /bin/bash\na b c d: ; @$(W) [[ $@ == [a-d] ]] && echo $$0 $${BASH_VERSION%%.*}'],
  'bash with options': ['SHELL = /bin/bash -o pipefail\na b c d: ; @$(W) false | true', '$MAKE -k'],
  'stdout and stderr': ['a b c d: ; @$(W) echo 1; echo 2 >&2; echo 3', '$MAKE 2>&1 | cat'],
  stdin: ['a b c d: ; @$(W) read x; echo $@ $$x', 'seq 4 | $MAKE'],
  'the stdin of a loop': [
    'a b c d: ; @$(W) echo $@',
    'seq 2 | while read x; do echo $x; $MAKE; done',
  ],
  '$(shell)': [
    'X := $(foreach x,1 2 3,$(shell $(W) echo $x; exit $x)$(.SHELLSTATUS))\na: ; @echo $(X)',
  ],
  'a sub-make': ['a b c d: ; @$(W) $(MAKE) -s N=$@ e f\ne f: ; @$(W) echo $N $@'],
  'exported variables': [
    'export A = a  b"\na b c d: export B = $@\na b c d: ; @$(W) echo "$$A $$B"; umask; pwd',
  ],
};

describe('dsh-make', { tags: [...forwardingTags, 'make'] }, () => {
  const { lab, read, run } = useForwardingLab();

  test.each(Object.entries(makefiles))(
    'behaves like make with %s',
    async (_, [rules, invocation = '$MAKE']) => {
      writeFileSync(`${lab().directory}/rules.mk`, `W = ${work}\nall: a b c d\n${rules}\n`);
      const outcomeOf = (make: string) =>
        run(`mkdir work; cd work; MAKE='${make} --no-print-directory -f ${lab().directory}/rules.mk'
        (${invocation}); echo $?; cd ..; rm -r work`);
      const actual = await outcomeOf('dsh-make');
      const stderr = actual.stderr.replaceAll(/^dsh: recipe failed on h\d.*\n/gm, '');
      expect({ ...actual, stderr }).toEqual(await outcomeOf('make'));
    },
  );

  test('runs recipe commands on remote nodes', async () => {
    const rules = `all: 1 2 3 4 5 6 7 8\n%: ; @$(W) hostname`;
    writeFileSync(`${lab().directory}/hosts.mk`, `W = ${work}\n${rules}\n`);
    const make = `dsh-make -s -j8 -f ${lab().directory}/hosts.mk`;
    expect(await read(`${make}; ${make}`)).toMatch(/h[23]/);
  });

  test('runs recipe commands remotely from a directory behind a symlink', async () => {
    writeFileSync(
      `${lab().directory}/link.mk`,
      `all: 1 2 3 4 5 6 7 8\n%: ; @${work} echo $$(hostname) $$PWD\n`,
    );
    const make = `dsh-make -s -j8 -f ${lab().directory}/link.mk`;
    expect(await read(`mkdir real; ln -s real link; cd link; ${make}; ${make}`)).toMatch(
      /^h[23] .*\/link$/m,
    );
  });

  describe('zlib', { tags: ['source:zlib', 'dpkg-dev', 'gcc', 'libc6-dev'] }, () => {
    test('builds the same object files and leaves nothing out of date', async () => {
      const source = await unpackSource('zlib', `${lab().directory}/zlib`);
      const output = await read(`cp -r ${source} zlib; cd zlib; CFLAGS=-O0 ./configure >/dev/null
        make -s; md5sum *.o *.lo *.so.* *.a example minigzip >../sums; make -s clean
        dsh-make -s -j8; md5sum --quiet -c ../sums; make -q; dsh-make -s test`);
      expect(output).toMatch(/\*\*\* zlib test OK \*\*\*/);
    });
  });
});
