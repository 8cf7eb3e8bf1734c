/** Conformance cases for nested invocations of dsh. */
import type { Case } from '../case.ts';

/** Cases in which the command invokes dsh again, directly or through make. */
export const nestingCases: readonly Case[] = [
  { name: 'runs dsh inside dsh', run: 'exec $dsh $dsh echo x', expected: { stdout: 'x\n' } },
  {
    name: 'preserves arguments through three levels',
    run: "exec $dsh $dsh $dsh printf '<%s>' 'a b' ''",
    expected: { stdout: '<a b><>' },
  },
  {
    name: 'propagates the exit status through two levels',
    run: "exec $dsh $dsh sh -c 'exit 7'",
    expected: { exit: 7 },
  },
  {
    name: 'passes stdin through two levels',
    run: 'exec $dsh $dsh cat',
    input: 'x\n',
    expected: { stdout: 'x\n' },
  },
  {
    name: 'runs a make whose recipes invoke dsh',
    run: String.raw`printf 'all: a b c\n%%:\n\t@$(RUN) sh -c "echo $@ >$@"\n' >Makefile; exec $dsh make -s -j2 RUN="$dsh"`,
  },
  {
    name: 'runs a sub-make although the job server stays on the local node',
    run: String.raw`printf 'all:\n\t@+$(RUN) $(MAKE) -s -f inner\n' >Makefile; printf 'all: x y\n%%:\n\t@echo $@ >$@\n' >inner; exec make -s -j2 RUN="$dsh" 2> >(grep -v jobserver >&2)`,
  },
];
