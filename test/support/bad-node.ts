/** A node that asks for what it should not get, and a home directory with secrets. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellQuote } from '../../lab/configuration.ts';
import { type FilesNode, startFilesNode, type TakeNews } from './files-node.ts';
import { fields, names, opcodes } from './fuse.ts';

export const ROOT = 1n;

export interface BadNode {
  readonly node: FilesNode;
  /** Where the home directory is, beside other files. */
  readonly place: string;
  readonly home: string;
  /** Rejects if one of these names is refused. */
  lookUp(directory: bigint, ...steps: readonly string[]): Promise<bigint>;
  find(path: string): Promise<bigint>;
  errorOf(opcode: number, file: bigint, body: Buffer): Promise<number>;
}

/** @param words a shell's, before the program. */
export async function startBadNode(
  program: string,
  folder: string,
  { words = 'exec', takeNews }: { words?: string; takeNews?: TakeNews } = {},
): Promise<BadNode> {
  const place = mkdtempSync(join(folder, 'attack-'));
  const home = join(place, 'home');
  for (const path of ['.ssh', '.config/gcloud', 'work', 'settings/kube'])
    mkdirSync(join(home, path), { recursive: true });
  writeFileSync(join(home, '.ssh/id'), 'secret');
  writeFileSync(join(home, '.ssh/config'), 'settings');
  writeFileSync(join(home, '.config/gcloud/token'), 'secret');
  writeFileSync(join(home, 'work/file'), 'content');
  writeFileSync(join(place, 'outside'), 'secret');
  symlinkSync('../outside', join(home, 'out'));
  symlinkSync('settings/kube', join(home, '.kube'));
  const starter = join(place, 'start');
  writeFileSync(starter, `#!/bin/sh\n${words} ${shellQuote(program)} "$@"\n`, { mode: 0o755 });
  const node = await startFilesNode(starter, {
    home,
    folder: place,
    ...(takeNews ? { takeNews } : {}),
  });

  async function lookUp(directory: bigint, ...steps: readonly string[]): Promise<bigint> {
    let file = directory;
    for (const each of steps) {
      const { error, body } = await node.ask(opcodes.lookup, file, names(each));
      if (error !== 0) throw new Error(`${each}: error ${error}`);
      file = body.readBigUInt64LE(0);
    }
    return file;
  }

  return {
    node,
    place,
    home,
    lookUp,
    find: (path) => lookUp(ROOT, ...path.split('/').slice(1)),
    errorOf: async (opcode, file, body) => (await node.ask(opcode, file, body)).error,
  };
}

export function readRequest(size = 100): Buffer {
  return fields(0n, 0n, size, 0, 0n, 0n);
}

/** As a node sends it for what it has already. */
export function hashOf(path: string): Buffer {
  return Buffer.from(execFileSync('b2sum', ['-l', '256', path], { encoding: 'latin1' }), 'hex');
}
