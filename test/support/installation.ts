/** Installs the current build in a temporary directory, where every user can run it. */
import { cpSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { type CommandResult, runCommand } from '../../lab/command.ts';
import { projectDirectory } from '../../lab/project.ts';
import { createTemporaryFolder } from './temporary-folder.ts';

export interface Installation {
  readonly folder: string;
  readonly prefix: string;
  /** Runs packaging/install. Each `version`, a number, stands for a different build. */
  install(version?: number): Promise<CommandResult>;
  /** The directory of an installed version. */
  rootOf(version: number): string;
}

export function prepareInstallation(): Installation {
  const folder = createTemporaryFolder();
  const source = `${folder}/source`;
  const prefix = `${folder}/my prefix`;
  const digestOf = (version: number): string => String(version).padStart(12, '0');
  for (const name of ['bin', 'dist', 'man', 'packaging', 'package.json']) {
    cpSync(`${projectDirectory}/${name}`, `${source}/${name}`, { recursive: true });
  }
  return {
    folder,
    prefix,
    rootOf: (version) => `${prefix}/lib/dsh-${digestOf(version)}`,
    install(version = 0) {
      // An upgrade reuses the installed runtime, which is most of the size.
      const runtime = `dist/${machine()}/node`;
      if (existsSync(`${prefix}/lib/dsh/${runtime}`))
        rmSync(`${source}/${runtime}`, { force: true });
      writeFileSync(`${source}/dist/digest`, digestOf(version));
      return runCommand(['env', `PREFIX=${prefix}`, `${source}/packaging/install`]);
    },
  };
}
