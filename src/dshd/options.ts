/** Builds the daemon's options from its command line and configuration file. */
import { resolve } from 'node:path';
import type { CommandUnknownOpts, Option } from '@commander-js/extra-typings';
import type { createDshd } from '../cli/programs/dshd.ts';
import { readConfigurationFile } from '../system/read-files.ts';
import { describeError } from './log.ts';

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

/**
 * Applies the options in a configuration file, except those already given on the command line. The
 * format is that of dsh.conf(5). An unreadable file or an invalid line is a usage error.
 */
export function applyConfigFile(dshd: CommandUnknownOpts, path: string): void {
  for (const [index, text] of readConfigFile(dshd, path).split('\n').entries()) {
    const line = text.replace(/(^|\s)#.*/, '').trim();
    try {
      if (line !== '') applyConfigLine(dshd, line);
    } catch (error) {
      dshd.error(`${path}, line ${index + 1}: '${line}': ${(error as Error).message}`);
    }
  }
}

function readConfigFile(dshd: CommandUnknownOpts, path: string): string {
  try {
    return readConfigurationFile(path);
  } catch (error) {
    return dshd.error(`cannot read configuration file ${path}: ${describeError(error)}`);
  }
}

function applyConfigLine(dshd: CommandUnknownOpts, line: string): void {
  const [, name, text] = /^([a-z][a-z.-]*)\s*(?:=\s*(.*))?$/.exec(line) ?? [];
  if (name === undefined) throw new Error('expected name = value');
  if (['config', 'help', 'version'].includes(name)) {
    throw new Error('allowed only on the command line');
  }
  const option = dshd.options.find(({ long }) => long === `--${name}`);
  if (!option) throw new Error('unknown option');
  const value = parseValue(option, text);
  if (dshd.getOptionValueSource(option.attributeName()) === 'cli') return;
  dshd.setOptionValueWithSource(option.attributeName(), value, 'config');
}

/** Parses an option's value. In commander, `required` means that the option takes a value. */
function parseValue(option: Option, text: string | undefined): unknown {
  if (option.required) return option.parseArg!(text ?? '', undefined);
  if (text !== undefined) throw new Error('expected no value');
  return true;
}
