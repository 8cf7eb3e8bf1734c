/** Packs the running dsh installation for other hosts. */
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { machine as localArchitecture } from 'node:os';
import { basename, dirname } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { execa } from 'execa';
import { isSelfContained } from '../../core/nodejs-version.ts';
import { installationDigest, installationRoot } from '../../installation/installation.ts';
import {
  findPrivateDirectory,
  privatePaths,
  verifyPrivateDirectory,
} from '../../installation/private-directory.ts';
import { listNames } from '../../os/read-files.ts';
import { replaceFile } from '../../os/write-files.ts';

/** Returns whether there is a Node.js that can be copied to a host of that architecture. */
export function canSendNodejs(architecture: string): boolean {
  if (architecture === localArchitecture()) return isSelfContained(process.config.variables);
  return existsSync(`${installationRoot()}/dist/${architecture}/node.gz`);
}

const archives = new Map<string, Promise<Uint8Array>>();

/**
 * Returns a gzipped tar archive of the files that packaging/install needs on a host. With
 * `withNodejs`, the archive includes Node.js, which then accounts for most of the archive's size.
 * Compressing that takes seconds, so each archive is packed once, and cached for later commands.
 */
export function getArchive(architecture: string, withNodejs: boolean): Promise<Uint8Array> {
  const suffix = withNodejs ? `-${architecture}-${process.version}` : '';
  const name = `${installationDigest()}${suffix}.tar.gz`;
  const archive =
    archives.get(name) ?? readOrPack(name, () => packInstallation(architecture, withNodejs));
  archives.set(name, archive);
  return archive;
}

async function readOrPack(name: string, pack: () => Promise<Uint8Array>): Promise<Uint8Array> {
  const parent = findPrivateDirectory(privatePaths.persistent());
  if (parent) {
    const cached = await readFile(`${parent}/archives/${name}`).catch(() => undefined);
    if (cached) return cached;
  }
  const archive = await pack();
  await cacheArchive(name, archive).catch(() => {});
  return archive;
}

async function cacheArchive(name: string, archive: Uint8Array): Promise<void> {
  const parent = verifyPrivateDirectory(privatePaths.persistent(), { create: true });
  const directory = `${parent}/archives`;
  await mkdir(directory, { recursive: true });
  for (const old of listNames(directory)) {
    if (!old.includes(installationDigest())) await rm(`${directory}/${old}`);
  }

  await replaceFile(`${directory}/${name}`, archive, { flush: true });
}

async function packInstallation(architecture: string, withNodejs: boolean): Promise<Uint8Array> {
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
  const tar = await execa('tar', ['-cf', '-', ...exclusions, ...tarOperands], {
    encoding: 'buffer',
    cleanup: false,
    maxBuffer: PACKED_BYTES_MAX,
    stripFinalNewline: false,
  });
  return compress(tar.stdout);
}

/** Compresses on several CPUs. gzip(1) reads the concatenated members as one stream (RFC 1952). */
async function compress(bytes: Uint8Array): Promise<Uint8Array> {
  const members = Array.from({ length: Math.ceil(bytes.length / MEMBER_BYTES) }, (_, index) =>
    promisify(gzip)(bytes.subarray(index * MEMBER_BYTES, (index + 1) * MEMBER_BYTES), {
      level: 3,
      chunkSize: 2 ** 20,
    }),
  );
  return Buffer.concat(await Promise.all(members));
}

const MEMBER_BYTES = 8 * 1024 * 1024;
const PACKED_BYTES_MAX = 512 * 1024 * 1024;
