/** The files of this installation, as `dshctl up` copies them to other hosts. */
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { machine as readMachine } from 'node:os';
import { basename, dirname } from 'node:path';
import { execa } from 'execa';
import { isSelfContained } from '../../core/nodejs-version.ts';

/** The directory that has `dist`, where dshctl is. */
export function ownRoot(): string {
  return dirname(dirname(realpathSync(process.argv[1]!)));
}

/** PREFIX, if packaging/install has put these files there; '' for a build tree or npm's package. */
export function ownPrefix(): string {
  return /^(.*)\/lib\/dsh-[0-9a-f]+$/.exec(ownRoot())?.[1] ?? '';
}

/** The same for the same files. */
export function ownDigest(): string {
  return readFileSync(`${ownRoot()}/dist/digest`, 'latin1');
}

/** Returns whether there are native programs for an architecture, as `uname -m` names it. */
export function hasProgramsFor(machine: string): boolean {
  return existsSync(`${ownRoot()}/dist/${machine}/dsh`);
}

/** Returns whether there is a Node.js that can be copied to a host of that architecture. */
export function canSendRuntime(machine: string): boolean {
  if (machine === readMachine()) return isSelfContained(process.config.variables);
  return existsSync(`${ownRoot()}/dist/${machine}/node.gz`);
}

/** Returns a compressed tar file of what packaging/install needs on a host. The runtime is most of it. */
export async function packFor(machine: string, withRuntime: boolean): Promise<Uint8Array> {
  const excluded = ['dist/*/node', ...(withRuntime ? [] : ['dist/*/node.gz'])];
  const members = ['-C', ownRoot(), 'bin', 'dist', 'man', 'packaging', 'package.json'];
  if (withRuntime && machine === readMachine()) {
    const name = basename(process.execPath);
    members.push(
      `--transform=s|^${name}$|dist/${machine}/node|`,
      '-C',
      dirname(process.execPath),
      name,
    );
  }
  const exclusions = excluded.map((pattern) => `--exclude=${pattern}`);
  const tar = await execa('tar', ['-I', 'gzip -1', '-cf', '-', ...exclusions, ...members], {
    encoding: 'buffer',
    cleanup: false,
    maxBuffer: PACKED_BYTES_MAX,
    stripFinalNewline: false,
  });
  return tar.stdout;
}

const PACKED_BYTES_MAX = 256 * 1024 * 1024;
