/** Prepares the native programs for a host that lacks them, so that no host needs any setup. */
import { readFile, stat } from 'node:fs/promises';
import { listRunnerPrograms } from '../../core/text/remote-programs.ts';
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

  const archive = await readFile(`${installationRoot()}/dist/${architecture}/runner.gz`);
  const script = buildHostScript(['choose-prefix', 'install-runner'], {
    digest: installationDigest(),
    programs: listRunnerPrograms(architecture).join(' '),
    script_bytes: (await stat(`${installationRoot()}/bin/dshexec`)).size,
    // A gzip file ends with the size of its contents.
    total_kib: Math.ceil(archive.readUInt32LE(archive.length - 4) / 1024),
    input_bytes: archive.length,
  });
  return Buffer.concat([Buffer.from(`${Buffer.byteLength(script)}\n${script}`), archive]);
}
