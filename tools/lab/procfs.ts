/**
 * Writes a simulated /proc for `dshd --path.procfs`, so that a test controls a host's load and
 * memory.
 */
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';

/**
 * The values in a simulated /proc. The default is an idle host with one CPU and 8 GiB of memory,
 * half of which is free.
 */
export interface ProcfsValues {
  /** The number of runnable threads, excluding the daemon that reads the file. */
  readonly runnable?: number;
  readonly loadavg?: number;
  readonly cpus?: number;
  readonly totalBytes?: number;
  readonly freeBytes?: number;
}

/**
 * Writes a simulated /proc. Each file is replaced atomically, so a daemon reads either the old or
 * the new version.
 */
export function writeProcfs(directory: string, values: ProcfsValues = {}): void {
  mkdirSync(`${directory}/self`, { recursive: true });
  for (const [name, text] of Object.entries(procfsFiles(values))) {
    writeFileSync(`${directory}/${name}.new`, text);
    renameSync(`${directory}/${name}.new`, `${directory}/${name}`);
  }
}

/**
 * Returns the contents of the files that dshd reads, by relative path. The files list no cgroup
 * mounts, so dshd finds no CPU or memory limits.
 */
export function procfsFiles(values: ProcfsValues): Readonly<Record<string, string>> {
  const {
    runnable = 0,
    loadavg = 0,
    cpus = 1,
    totalBytes = 8 * GIBIBYTE,
    freeBytes = totalBytes / 2,
  } = values;
  const averages = Array.from({ length: 3 }, () => loadavg.toFixed(2)).join(' ');
  return {
    // The process that reads loadavg is running, so the kernel counts it too.
    loadavg: `${averages} ${runnable + 1}/${runnable + 100} 4567\n`,
    meminfo: [
      `MemTotal:       ${kilobytes(totalBytes)}`,
      `MemFree:        ${kilobytes(freeBytes)}`,
      `MemAvailable:   ${kilobytes(freeBytes)}`,
      '',
    ].join('\n'),
    'self/status': `Name:\tdshd\nCpus_allowed_list:\t${cpus === 1 ? '0' : `0-${cpus - 1}`}\n`,
    'self/cgroup': '0::/\n',
    'self/mountinfo': '',
  };
}

const GIBIBYTE = 2 ** 30;

/** Formats a size as in /proc/meminfo, where kB means 1024 bytes. */
function kilobytes(bytes: number): string {
  return `${Math.floor(bytes / 1024)} kB`.padStart(12);
}
