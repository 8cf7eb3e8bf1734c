/** Conformance cases for the working directory. */
import type { Case } from '../case.ts';

const printDirectory = 'exec $dsh sh -c \'echo "$PWD"; pwd; pwd -P; /bin/pwd\'';

/** Cases in which the command must start in the caller's directory, under the same logical path. */
export const directoryCases: readonly Case[] = [
  {
    name: "starts in the caller's directory",
    run: printDirectory,
    expected: { stdout: '@\n@\n@\n@\n' },
  },
  {
    name: 'starts in a subdirectory that was just created',
    run: `mkdir -p a/b; cd a/b; ${printDirectory}`,
  },
  {
    name: 'preserves the logical path through a symlink',
    run: `mkdir real; ln -s real link; cd link; ${printDirectory}`,
    expected: { stdout: '@/link\n@/link\n@/real\n@/real\n' },
  },
  {
    name: 'preserves the physical path after cd -P',
    run: `mkdir real; ln -s real link; cd -P link; ${printDirectory}`,
    expected: { stdout: '@/real\n@/real\n@/real\n@/real\n' },
  },
  {
    name: 'resolves .. logically below a symlink',
    run: "mkdir -p a/b; ln -s a/b link; cd link; exec $dsh sh -c 'cd ..; pwd'",
  },
  {
    name: 'handles a name with spaces and quotes',
    run: `mkdir "it's a \\"dir\\""; cd it*; ${printDirectory}`,
  },
  { name: 'handles a name with a newline', run: `mkdir $'a\\nb'; cd $'a\\nb'; ${printDirectory}` },
  { name: 'handles a name with a leading dash', run: `mkdir ./-x; cd ./-x; ${printDirectory}` },
  {
    name: 'handles a name with shell metacharacters',
    run: `mkdir '$HOME * {}'; cd '$HOME * {}'; ${printDirectory}`,
  },
  {
    name: 'handles a name that is not UTF-8',
    run: `mkdir $'\\xff'; cd $'\\xff'; ${printDirectory}`,
  },
  {
    name: 'handles a long path',
    run: `printf -v name %0200d; for i in {1..12}; do mkdir $name; cd $name; done; ${printDirectory}`,
  },
  {
    name: 'starts in the root directory',
    run: `cd /; ${printDirectory}`,
    expected: { stdout: '/\n/\n/\n/\n' },
  },
  {
    name: 'ignores a PWD that names another directory',
    run: 'exec env PWD=/usr $dsh /bin/pwd -P',
    expected: { stdout: '@\n' },
  },
  { name: 'works without PWD', run: 'exec env -u PWD $dsh /bin/pwd', expected: { stdout: '@\n' } },
  {
    name: 'ignores a relative PWD',
    run: 'exec env PWD=. $dsh /bin/pwd -P',
    expected: { stdout: '@\n' },
  },
  {
    name: 'resolves relative paths in arguments',
    run: 'mkdir a b; echo x >a/f; cd b; exec $dsh cat ../a/f',
    expected: { stdout: 'x\n' },
  },
  {
    name: 'runs in a deleted directory',
    run: 'mkdir gone; cd gone; rmdir ../gone; exec $dsh echo x',
    expected: { stdout: 'x\n' },
    difference: {
      exit: 125,
      stdout: '',
      stderr: 'dsh: the current directory was removed or unmounted; change to another one\n',
      reason: 'deleted working directory',
    },
  },
  {
    name: 'runs in a directory that is no longer searchable',
    run: 'mkdir shut; cd shut; chmod 0 .; $dsh echo x; echo $?; chmod 700 .',
    requiresNonRoot: true,
    expected: { stdout: 'x\n0\n' },
    difference: {
      on: ['remote'],
      stdout: '125\n',
      reason: 'unsearchable working directory',
    },
  },
];
