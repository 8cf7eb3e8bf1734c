/** Tests that a named pipe connects the processes of one node, and that other nodes get a notice. */
import { copyFileSync } from 'node:fs';
import { afterAll, beforeAll, describe } from 'vitest';
import { condaPrefix } from '../../../../tools/provision/conda-environments.mjs';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testNamedPipes(lab: ScenarioLab): void {
  lab.compare(scenarios);

  describe("make 4.4's jobserver", { tags: ['conda:make'] }, () => {
    beforeAll(async () => {
      const copy = `${lab.hosts.shared}/make-4.4`;
      copyFileSync(`${condaPrefix('make')}/bin/make`, copy);
      await lab.runAsRoot('h1', `install ${copy} /usr/local/bin/make; dshctl drain h1`);
    });
    afterAll(() => lab.runAsRoot('h1', 'rm /usr/local/bin/make; dshctl resume h1'));
    lab.compare(builds, { setup: project });
    lab.compare([explicitFlags]);
  });
}

const scenarios: readonly Scenario[] = [
  {
    title: "a command's own pipes work, even as a semaphore without a name",
    script: `$on bash -c 'mkfifo -m 600 own; for i in $(seq 50); do echo $i >own & cat own; wait; done | wc -l
      exec 3<>own; rm own; echo >&3; echo >&3
      for i in $(seq 50); do read <&3; { echo $i; echo >&3; } & done | wc -l'`,
    expected: '50\n50\n',
  },
  {
    title: 'two commands on one node share a pipe that the node has created',
    script: `$on mkfifo p; mv p q; $on sh -c 'echo text >q' & $on sh -c 'cat q'; wait`,
    expected: 'text\n',
  },
  {
    title: "each command that looks up another node's pipes gets one notice",
    script: `mkfifo p q; touch f
      for script in 'ls; cat f' 'test -p p' 'test -p p' 'ls -l; stat p q p' 'ls; cat f'; do
        $on sh -c "$script" 2>&1 | grep -c "^dsh: the named pipe $PWD/[pq] "
      done`,
    expected: '0\n0\n0\n0\n0\n',
    expectedThroughDsh: '0\n1\n1\n1\n0\n',
    hasBystander: true,
  },
  {
    title: 'the notice arrives while the command is blocked, and the command can be killed',
    script: `$on mkfifo p; rm p; mkfifo p; $on sh -c 'exec cat p' 2>errors &
      [ -z "$on" ] || wait_for grep -qs 'named pipe' errors; kill $!; wait $!; echo $?`,
    expected: '143\n',
  },
  {
    title: "a command that opens a local pipe gets a notice, and takes none of the pipe's data",
    script: `mkfifo p; exec 3<>p; seq 2 >&3
      $on bash -c 'exec 3<>p; echo own >&3; read -u 3 line; echo $line' 3>&- 2>errors
      read -u 3 line; echo $line; grep -c 'named pipe' errors`,
    expected: '1\n2\n0\n',
    expectedThroughDsh: 'own\n1\n1\n',
  },
  {
    title: "another node's pipe still connects the processes of a command",
    script: `mkfifo p; $on sh -c 'echo text >p & cat p' 2>/dev/null`,
    expected: 'text\n',
  },
];

/** The link happens in a script, so that dsh cannot see the option that uses the jobserver. */
const project = String.raw`cat >Makefile <<'END'
all: ; echo "$$MAKEFLAGS" | grep -o auth=fifo; $(SUB) $(MAKE) one two three
one two three: main.o f.o ; +$(RUN) sh link -o $@ $^
%.o: %.c ; $(RUN) gcc -flto -c $<
END
  echo 'gcc -flto=jobserver -flto-partition=max "$@"' >link
  echo 'int f(void); int main(void) { return f(); }' >main.c; echo 'int f(void) { return 7; }' >f.c`;

const builds: readonly Scenario[] = [
  { title: 'a remote make', build: '$on make' },
  { title: 'a remote sub-make', build: 'make SUB="$on"' },
  { title: 'remote commands in the recipes of a local make', build: 'make RUN="$on"' },
  { title: 'dsh-make', build: '${on:+dsh-}make' },
].map(({ title, build }) => ({
  title: `does not block ${title}`,
  // gcc warns if it has no jobserver.
  script: `${build} -s -j3 </dev/null 2>&1 | grep -v ^lto-wrapper:; for each in one two three; do ./$each; echo $?; done`,
  expected: 'auth=fifo\n7\n7\n7\n',
}));

const explicitFlags: Scenario = {
  title: 'counts as a named pipe in the arguments of a sub-make',
  script: `for recipe in '$(MAKE) $(MFLAGS) sub' 'sh -c "$(MAKE) sub $(MFLAGS); :"'; do
      printf 'all: ; %s\\nsub: ; echo built' "$on $recipe" >Makefile
      make -s -j3 2>&1 | grep -oE 'built|is a named pipe'
    done`,
  expected: 'built\n'.repeat(2),
  expectedThroughDsh: 'is a named pipe\n'.repeat(2),
};
