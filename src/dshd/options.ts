/** Builds the daemon's options from its command line. */
import { resolve } from 'node:path';
import type { createDshd } from '../cli/programs/dshd.ts';

type DshdCommand = ReturnType<typeof createDshd>['dshd'];
type ParsedOptions = Readonly<ReturnType<DshdCommand['opts']>>;

/**
 * The daemon's options. All paths are absolute, because the daemon changes its working directory to
 * `/`.
 */
export interface DshdOptions extends Omit<ParsedOptions, 'file' | 'key' | 'auth' | 'stateDir'> {
  /** The path of the cluster file. Undefined selects the default file, which need not exist. */
  readonly clusterFile: string | undefined;
  /** The path of the key file. Undefined selects the default file, which need not exist. */
  readonly keyFile: string | undefined;
  /** Whether to accept peers on non-loopback addresses even without a key (`--auth none`). */
  readonly trustsNetwork: boolean;
  /** Whether the user chose the HTTP port, in which case failing to bind it is fatal. */
  readonly isHttpPortGiven: boolean;
  readonly procfs: string;
  readonly sysfs: string;
  readonly stateDirectory: string | undefined;
}

/** Returns the options from a parsed command line. */
export function readOptions(dshd: DshdCommand): DshdOptions {
  const { file, key, auth, stateDir, policy, ...values } = dshd.opts();
  const isPolicyPath = /[./]/.test(policy);
  return {
    ...values,
    clusterFile: file,
    keyFile: key,
    trustsNetwork: auth === 'none',
    isHttpPortGiven: dshd.getOptionValueSource('httpPort') !== 'default',
    policy: isPolicyPath ? resolve(policy) : policy,
    procfs: values['path.procfs'],
    sysfs: '/sys',
    stateDirectory: stateDir,
  };
}
