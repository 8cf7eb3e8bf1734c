/** Prepares the native programs for a host that lacks them, so that no host needs any setup. */
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { listRunnerFiles } from '../../core/text/remote-programs.ts';
import {
  buildHostScript,
  checkPlatform,
  installationDigest,
  installationRoot,
} from '../../installation/installation.ts';
import { recordUsedHost } from '../../installation/used-hosts.ts';
import type { SshTarget } from './ssh.ts';

/**
 * Returns the input for a login that has run `REQUEST_INSTALLER`: a line with the length of
 * `packaging/host/install-runner.sh`, that script, and the programs.
 *
 * @throws A one-line reason if there are no programs for the host.
 */
export async function prepareInstaller(
  { destination, remoteShell, onInstall }: SshTarget,
  [system, architecture]: readonly [string, string],
): Promise<Buffer> {
  checkPlatform(system, architecture);
  onInstall?.();
  void recordUsedHost({ destination, remoteShell });

  const paths = listRunnerFiles(architecture);
  const files = await Promise.all(paths.map((path) => readFile(`${installationRoot()}/${path}`)));
  // Most agents never need zlib, so it must not slow down their start.
  const gzip = promisify(process.getBuiltinModule('node:zlib').gzip);
  const compressed = Buffer.concat(
    await Promise.all(files.map((file) => gzip(file, { level: 1 }))),
  );

  const script = buildHostScript(['choose-prefix', 'install-runner'], {
    digest: installationDigest(),
    files: paths.map((path, index) => `${path}:${files[index]!.length}`).join(' '),
    total_kib: Math.ceil(files.reduce((sum, { length }) => sum + length, 0) / 1024),
    input_bytes: compressed.length,
  });
  return Buffer.concat([Buffer.from(`${Buffer.byteLength(script)}\n${script}`), compressed]);
}
