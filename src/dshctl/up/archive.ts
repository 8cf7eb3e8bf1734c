/** Packs the running dsh installation for other hosts. */
import { existsSync } from 'node:fs';
import { machine as localArchitecture } from 'node:os';
import { basename, dirname } from 'node:path';
import { execa } from 'execa';
import { isSelfContained } from '../../core/nodejs-version.ts';
import { installationRoot } from '../../system/installation.ts';

/** Returns whether there is a Node.js that can be copied to a host of that architecture. */
export function canSendNodejs(architecture: string): boolean {
  if (architecture === localArchitecture()) return isSelfContained(process.config.variables);
  return existsSync(`${installationRoot()}/dist/${architecture}/node.gz`);
}

/**
 * Returns a gzipped tar archive of the files that packaging/install needs on a host. With
 * `withNodejs`, the archive includes Node.js, which then accounts for most of the archive's size.
 */
export async function packInstallation(
  architecture: string,
  withNodejs: boolean,
): Promise<Uint8Array> {
  const excluded = ['dist/*/node', ...(withNodejs ? [] : ['dist/*/node.gz'])];
  const tarOperands = ['-C', installationRoot(), 'bin', 'dist', 'man', 'packaging', 'package.json'];
  if (withNodejs && architecture === localArchitecture()) {
    const name = basename(process.execPath);
    tarOperands.push(
      `--transform=s|^${name}$|dist/${architecture}/node|`,
      '-C',
      dirname(process.execPath),
      name,
    );
  }
  const exclusions = excluded.map((pattern) => `--exclude=${pattern}`);
  const tar = await execa('tar', ['-I', 'gzip -1', '-cf', '-', ...exclusions, ...tarOperands], {
    encoding: 'buffer',
    cleanup: false,
    maxBuffer: PACKED_BYTES_MAX,
    stripFinalNewline: false,
  });
  return tar.stdout;
}

const PACKED_BYTES_MAX = 256 * 1024 * 1024;
