/** The command line of dshd and its configuration file. The short forms are those of the original. */
import { isIP } from 'node:net';
import { resolve } from 'node:path';
import { type Option, parseOptions } from '../core/text/option-table.ts';
import { describeError } from './log.ts';
import { readSettingsFile } from '../node/read-files.ts';

export const dshdOptions = [
  {
    name: 'file',
    short: 'f',
    value: 'FILE',
    help: 'read the cluster file from FILE (default: /etc/dsh/cluster)',
  },
  { name: 'background', short: 'b', help: 'run in the background after a successful start' },
  {
    name: 'print-pid',
    short: 'p',
    help: 'print the process ID of the daemon in the background (with -b)',
  },
  {
    name: 'status-port',
    short: 't',
    value: 'PORT',
    help: 'print the state of all nodes on this TCP port (default: 8181)',
  },
  {
    name: 'best-port',
    short: 'r',
    value: 'PORT',
    help: 'print the best node on this TCP port (default: 8282)',
  },
  {
    name: 'http-port',
    value: 'PORT',
    help: 'serve web page, JSON and metrics on this loopback port (default: 8383); 0: off',
  },
  {
    name: 'udp-port',
    value: 'PORT',
    help: 'talk to the other daemons on this UDP port (default: 8181)',
  },
  {
    name: 'listen',
    value: 'ADDRESS',
    help: 'listen on ADDRESS (default: TCP on loopback, UDP on all addresses)',
  },
  {
    name: 'name',
    value: 'NODE',
    help: 'use NODE as the name of this node (default: host name)',
  },
  {
    name: 'socket',
    value: 'PATH',
    help: 'serve local clients on this Unix socket (default: /run/dsh/dshd.sock)',
  },
  {
    name: 'policy',
    value: 'NAME|FILE',
    help: 'choose nodes by fresh, loadavg or a module (default: fresh)',
  },
  { name: 'max-loops', value: 'N', help: 'drop a silent node after N ticks of 1.5 s (default: 5)' },
  { name: 'key', value: 'FILE', help: "read the cluster's keys from FILE (default: /etc/dsh/key)" },
  { name: 'auth', value: 'none', help: 'accept all nodes without a key, for a trusted network' },
  {
    name: 'cluster-name',
    value: 'NAME',
    help: 'ignore daemons of clusters with another name (default: dsh)',
  },
  {
    name: 'state-dir',
    value: 'DIR',
    help: 'keep the time of the last start in DIR (default: /var/lib/dsh)',
  },
  { name: 'path.procfs', value: 'DIR', help: 'read proc from DIR (default: /proc)' },
  { name: 'path.sysfs', value: 'DIR', help: 'read sysfs from DIR (default: /sys)' },
  { name: 'log', value: 'FILE', help: 'write messages to FILE instead of stderr' },
  {
    name: 'pid-file',
    value: 'FILE',
    help: 'write the process ID to FILE, and remove FILE at exit',
  },
  { name: 'config', value: 'FILE', help: 'read options from FILE, as lines of name = value' },
  { name: 'help', help: 'print this help' },
  { name: 'version', help: 'print the version' },
] as const satisfies readonly Option[];

export interface DshdOptions {
  /** Undefined: the default file, which need not exist. */
  readonly clusterFile: string | undefined;
  readonly background: boolean;
  readonly printPid: boolean;
  readonly statusPort: number;
  readonly bestPort: number;
  /** 0: no HTTP. */
  readonly httpPort: number;
  /** True if the user chose the port, so that it is an error if the port is not available. */
  readonly isHttpPortGiven: boolean;
  readonly udpPort: number;
  readonly listen: string | undefined;
  readonly name: string | undefined;
  readonly socket: string | undefined;
  readonly policy: string;
  readonly maxLoops: number;
  readonly procfs: string;
  readonly sysfs: string;
  /** Undefined: the default file, which need not exist. */
  readonly keyFile: string | undefined;
  /** Accept peers without a key even if they are not on loopback addresses. */
  readonly trustsNetwork: boolean;
  readonly clusterName: string;
  readonly stateDirectory: string | undefined;
  readonly log: string | undefined;
  readonly pidFile: string | undefined;
}

type DshdCommandLine =
  | { readonly kind: 'run'; readonly options: DshdOptions }
  | { readonly kind: 'help' }
  | { readonly kind: 'version' }
  | { readonly kind: 'error'; readonly reason: string };

/** Throws an Error of one line if the configuration file cannot be read. */
export function readCommandLine(words: readonly string[]): DshdCommandLine {
  const line = parseOptions('dshd', dshdOptions, words);
  if (!line.ok) return { kind: 'error', reason: line.reason };
  if (line.values.help) return { kind: 'help' };
  if (line.values.version) return { kind: 'version' };
  if (line.values.config === undefined) return check(line.values, line.rest);
  const { config } = line.values;
  const fileWords = readConfigFile(config);
  const file = parseOptions('dshd', dshdOptions, fileWords);
  const fileLine = file.ok ? check(file.values, file.rest) : file;
  if ('reason' in fileLine) return { kind: 'error', reason: `${config}: ${fileLine.reason}` };
  // The file's arguments come first, so that the command line overrides them.
  const both = parseOptions('dshd', dshdOptions, [...fileWords, ...words]);
  return both.ok ? check(both.values, both.rest) : { kind: 'error', reason: both.reason };
}

/**
 * The configuration file has lines `name = value` with the names of the long options. They act as if given
 * on the command line, so they are returned as arguments. `#` begins a comment.
 */
function readConfigFile(path: string): string[] {
  let text: string;
  try {
    text = readSettingsFile(path);
  } catch (error) {
    throw new Error(`cannot read configuration file ${path}: ${describeError(error)}`, {
      cause: error,
    });
  }
  return text.split('\n').flatMap((content, index) => {
    const line = content.replace(/(^|\s)#.*/, '').trim();
    if (line === '') return [];
    const match = /^([a-z][a-z.-]*)\s*(?:=\s*(.*))?$/.exec(line);
    if (!match) {
      throw new Error(`${path}, line ${index + 1}: '${line}': expected name = value`);
    }
    const [, name, value] = match;
    if (name === 'config') {
      throw new Error(`${path}, line ${index + 1}: config: expected on the command line only`);
    }
    return [value === undefined ? `--${name}` : `--${name}=${value}`];
  });
}

type Values = (ReturnType<typeof parseOptions<typeof dshdOptions>> & { ok: true })['values'];

function check(values: Values, rest: readonly string[]): DshdCommandLine {
  if (rest.length > 0) {
    return { kind: 'error', reason: `'${rest[0]}': dshd takes options only; see dshd --help` };
  }
  const empty = Object.entries(values).find(([, value]) => value === '');
  if (empty) return { kind: 'error', reason: `--${empty[0]} '': expected a value` };
  const numbers = new Map<string, number>();
  for (const [name, least, most, fallback] of numberOptions) {
    const text = values[name] ?? fallback;
    const value = /^\d{1,5}$/.test(text) ? Number(text) : Number.NaN;
    if (!(value >= least && value <= most)) {
      const reason = `--${name} '${text}': expected a number from ${least} to ${most}`;
      return { kind: 'error', reason };
    }
    numbers.set(name, value);
  }
  if (values.listen !== undefined && isIP(values.listen) === 0) {
    return { kind: 'error', reason: `--listen '${values.listen}': expected an IP address` };
  }
  const reason = checkAuthentication(values);
  if (reason !== undefined) return { kind: 'error', reason };
  return { kind: 'run', options: build(values, numbers) };
}

function checkAuthentication({ auth, key }: Values): string | undefined {
  if (auth !== undefined && auth !== 'none') {
    return `--auth '${auth}': expected none; to use a key, give --key FILE`;
  }
  if (auth === 'none' && key !== undefined)
    return '--auth none and --key contradict each other; leave one out';
  return undefined;
}

const numberOptions = [
  ['status-port', 1, 65_535, '8181'],
  ['best-port', 1, 65_535, '8282'],
  ['http-port', 0, 65_535, '8383'],
  ['udp-port', 1, 65_535, '8181'],
  ['max-loops', 2, 10_000, '5'],
] as const;

/** Makes paths absolute, since the daemon leaves its start directory. */
function build(values: Values, numbers: ReadonlyMap<string, number>): DshdOptions {
  const { policy = 'fresh' } = values;
  return {
    clusterFile: absolute(values.file),
    background: values.background,
    printPid: values['print-pid'],
    statusPort: numbers.get('status-port')!,
    bestPort: numbers.get('best-port')!,
    httpPort: numbers.get('http-port')!,
    isHttpPortGiven: values['http-port'] !== undefined,
    udpPort: numbers.get('udp-port')!,
    listen: values.listen,
    name: values.name,
    socket: absolute(values.socket),
    policy: /[./]/.test(policy) ? resolve(policy) : policy,
    maxLoops: numbers.get('max-loops')!,
    procfs: resolve(values['path.procfs'] ?? '/proc'),
    sysfs: resolve(values['path.sysfs'] ?? '/sys'),
    keyFile: absolute(values.key),
    trustsNetwork: values.auth === 'none',
    clusterName: values['cluster-name'] ?? 'dsh',
    stateDirectory: absolute(values['state-dir']),
    log: absolute(values.log),
    pidFile: absolute(values['pid-file']),
  };
}

function absolute(path: string | undefined): string | undefined {
  return path === undefined ? undefined : resolve(path);
}
