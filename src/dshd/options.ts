/** Turns dshd's command line and configuration file into the options of the daemon. */
import { resolve } from 'node:path';
import type { CommandUnknownOpts, Option } from '@commander-js/extra-typings';
import type { createDshd } from '../cli/programs/dshd.ts';
import { readSettingsFile } from '../system/read-files.ts';
import { describeError } from './log.ts';

/** All paths are absolute, since the daemon leaves its start directory. */
export type DshdOptions = Readonly<ReturnType<typeof readOptions>>;

/** Returns the options of a command line that has been parsed. */
export function readOptions(dshd: ReturnType<typeof createDshd>['dshd']) {
  const { file, key, auth, stateDir, policy, ...values } = dshd.opts();
  return {
    ...values,
    /** Undefined: the default file, which need not exist. */
    clusterFile: file,
    /** Undefined: the default file, which need not exist. */
    keyFile: key,
    /** Accept peers without a key even if they are not on loopback addresses. */
    trustsNetwork: auth === 'none',
    /** If the user chose the port, it is an error if the port is not available. */
    isHttpPortGiven: dshd.getOptionValueSource('httpPort') !== 'default',
    policy: /[./]/.test(policy) ? resolve(policy) : policy,
    procfs: values['path.procfs'],
    sysfs: values['path.sysfs'],
    stateDirectory: stateDir,
  };
}

/**
 * Sets the options that a configuration file names, except those already given on the command line.
 * The format is that of dsh.conf(5). An unreadable file or an invalid line is a usage error.
 */
export function applyConfigFile(dshd: CommandUnknownOpts, path: string): void {
  for (const [index, text] of readConfigFile(dshd, path).split('\n').entries()) {
    const line = text.replace(/(^|\s)#.*/, '').trim();
    try {
      if (line !== '') applyLine(dshd, line);
    } catch (error) {
      dshd.error(`${path}, line ${index + 1}: '${line}': ${(error as Error).message}`);
    }
  }
}

function readConfigFile(dshd: CommandUnknownOpts, path: string): string {
  try {
    return readSettingsFile(path);
  } catch (error) {
    return dshd.error(`cannot read configuration file ${path}: ${describeError(error)}`);
  }
}

function applyLine(dshd: CommandUnknownOpts, line: string): void {
  const [, name, text] = /^([a-z][a-z.-]*)\s*(?:=\s*(.*))?$/.exec(line) ?? [];
  if (name === undefined) throw new Error('expected name = value');
  if (['config', 'help', 'version'].includes(name)) {
    throw new Error('expected on the command line only');
  }
  const option = dshd.options.find(({ long }) => long === `--${name}`);
  if (!option) throw new Error('unknown option');
  const value = parseValue(option, text);
  if (dshd.getOptionValueSource(option.attributeName()) === 'cli') return;
  dshd.setOptionValueWithSource(option.attributeName(), value, 'config');
}

function parseValue(option: Option, text: string | undefined): unknown {
  if (option.required) return option.parseArg!(text ?? '', undefined);
  if (text !== undefined) throw new Error('expected no value');
  return true;
}
