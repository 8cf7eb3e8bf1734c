/** Builds the daemon's options from its command line. */
import { resolve } from 'node:path';
import type { createDshd } from '../cli/programs/dshd.ts';

/**
 * The daemon's options. All paths are absolute, because the daemon changes its working directory to
 * `/`.
 */
export type DshdOptions = Readonly<ReturnType<typeof readOptions>>;

/** Returns the options from a parsed command line. */
export function readOptions(dshd: ReturnType<typeof createDshd>['dshd']) {
  const { file, key, auth, stateDir, policy, ...values } = dshd.opts();
  return {
    ...values,
    /** The path of the cluster file. Undefined selects the default file, which need not exist. */
    clusterFile: file,
    /** The path of the key file. Undefined selects the default file, which need not exist. */
    keyFile: key,
    /**
     * Whether to accept peers on non-loopback addresses even without a cluster key (`--auth none`).
     */
    trustsNetwork: auth === 'none',
    /** Whether the user chose the HTTP port, in which case failing to bind it is fatal. */
    isHttpPortGiven: dshd.getOptionValueSource('httpPort') !== 'default',
    policy: /[./]/.test(policy) ? resolve(policy) : policy,
    procfs: values['path.procfs'],
    sysfs: '/sys',
    stateDirectory: stateDir,
  };
}
