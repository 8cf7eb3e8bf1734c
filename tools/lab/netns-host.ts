/**
 * One host of a netns lab: its own namespaces for network, host name, processes and mounts, and a
 * CPU quota if one is wanted. The namespaces have no names and exist only while a process holds
 * them (`netns-init`), so none can be left behind.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { type HostPlace, LAB_VARIABLE, shellQuote } from './configuration.ts';
import type { Machine } from './host-backend.ts';
import { createPortProbes } from './port-probe.ts';
import {
  childrenOf,
  findInNamespace,
  isAlive,
  type ProcessIdentity,
  readArguments,
} from './process-table.ts';
import {
  explainFailure,
  type Program,
  startProgram,
  waitUntilReady,
} from './background-program.ts';
import { projectDirectory } from './project-paths.ts';
import { waitUntil } from './wait.ts';

/**
 * Starts a host's first process, with `files` as the arguments of `netns-init` after the name; returns when
 * everything but the host's network is set up.
 */
export async function startInit(
  place: HostPlace,
  files: readonly string[],
  environment: NodeJS.ProcessEnv,
): Promise<ProcessIdentity> {
  const namespaces = ['--net', '--uts', '--mount', '--mount-proc', '--pid', '--fork'];
  const init = `${projectDirectory}/tools/lab/netns-init`;
  const program: Program = {
    file: 'unshare',
    arguments: [...namespaces, '--kill-child', init, place.name, ...files],
    environment,
    log: `${place.directory}/machine.log`,
    isReady: async () => childrenOf(holder).some(({ pid }) => readArguments(pid)[0] === 'sleep'),
  };
  const holder = startProgram(program);
  await waitUntilReady(program, holder);
  return childrenOf(holder)[0]!;
}

/** The host that `init` holds. Call `writeEntrance` first: it writes the script that enters the host. */
export function createNetnsMachine(place: HostPlace, init: number): Machine {
  const words: Machine['words'] = (given) => [entrance(place), ...given];
  const processes: Machine['processes'] = () =>
    findInNamespace('pid', init).filter(({ pid }) => pid !== init);

  return {
    words,
    async start(program) {
      const [file, ...rest] = words([program.file, ...program.arguments]);
      return findEntered(startProgram({ ...program, file: file!, arguments: rest }), program);
    },
    ...createPortProbes(init, place.address, SILENCE_MS),
    processes,
    async signalAll(_, signal) {
      const targets = processes([]);
      // -1 means every process that the sender can see, except itself and the first process.
      const script = `kill -s ${signal.slice('SIG'.length)} -- -1`;
      await execa({ reject: false })`nsenter --target ${init} --pid sh -c ${script}`;
      return targets;
    },
  };
}

/**
 * Writes two scripts: one runs its arguments on the host, in its caller's environment and directory,
 * or in / if the host shares nothing. The other is a `dsh` that does the same, for shells outside the host (`npm run lab
 * -- env`). `tasksFiles` add a process to the host's quota groups.
 */
export function writeEntrance(
  labDirectory: string,
  place: HostPlace,
  init: number,
  {
    tasksFiles = [],
    isApart,
  }: { readonly tasksFiles?: readonly string[] | undefined; readonly isApart?: boolean },
): void {
  const join = tasksFiles.map((file) => `echo 0 >${shellQuote(file)}; `).join('');
  const start = isApart ? '/' : '"$PWD"';
  const inside = 'cd -- "$1" && shift && exec "$@"';
  // The variable also marks nsenter, which waits outside the pid namespace for the command's end.
  writeScript(
    entrance(place),
    `${join}${LAB_VARIABLE}=${labDirectory} exec nsenter --target ${init} --net --uts --mount --pid -- sh -c '${inside}' sh ${start} "$@"`,
  );
  mkdirSync(`${place.directory}/bin`);
  // Commands that dsh starts on other hosts inherit this PATH, and must not find this script again.
  const path = `${labDirectory}/bin:"\${PATH#${place.directory}/bin:}"`;
  writeScript(`${place.directory}/bin/dsh`, `PATH=${path} exec ${entrance(place)} dsh "$@"`);
}

/** Long enough for a host that is busy under a quota. A stopped daemon never answers. */
const SILENCE_MS = 2000;

function entrance(place: HostPlace): string {
  return `${place.directory}/run`;
}

function writeScript(file: string, line: string): void {
  writeFileSync(file, `#!/bin/sh\n${line}\n`, { mode: 0o755 });
}

/**
 * nsenter stays outside the pid namespace and waits for the program, its only child. On a busy
 * machine, the program may have ended before this function first looks.
 */
async function findEntered(outside: ProcessIdentity, program: Program): Promise<ProcessIdentity> {
  await waitUntil(
    `${program.file} to be started`,
    () => childrenOf(outside).length > 0 || !isAlive(outside),
  );
  const [entered] = childrenOf(outside);
  if (!entered) throw explainFailure(program, 'it ended');
  return entered;
}
