import { chmodSync, copyFileSync, mkdirSync, symlinkSync } from 'node:fs';
import { machine } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, type BuildOptions } from 'rolldown';
import { loadConfig } from 'rolldown/config';
import { nativeClient } from '../native/program.ts';
import { publicNode } from './public-node.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));

/** Puts the client into `folder`/dist with what it starts, as `npm run build` does; its path. */
export async function buildClient(folder: string, program = nativeClient): Promise<string> {
  const directory = join(folder, 'dist');
  mkdirSync(directory, { recursive: true });
  const configurations = (await loadConfig(join(root, 'rolldown.config.mjs'))) as BuildOptions[];
  const agent = configurations.find(({ input }) => Object.hasOwn(input as object, 'agent'))!;
  await build({
    ...agent,
    cwd: root,
    output: { ...agent.output, dir: directory },
    logLevel: 'warn',
  });
  return addClient(directory, machine(), publicNode(), program);
}

/** A client beside that one, whose runtime is another program. */
export function withRuntime(client: string, program: string): string {
  const scripts = join(dirname(client), '..');
  return addClient(scripts, `with-${program}`, `/bin/${program}`, nativeClient);
}

function addClient(scripts: string, name: string, runtime: string, program: string): string {
  const directory = join(scripts, name);
  mkdirSync(directory, { recursive: true });
  symlinkSync(runtime, join(directory, 'node'));
  copyFileSync(program, join(directory, 'dsh'));
  // Tests run it as other users, whatever the umask was when it was built.
  chmodSync(join(directory, 'dsh'), 0o755);
  return join(directory, 'dsh');
}
