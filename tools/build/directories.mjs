/** Checks the directories in which the build, the demo and the tests write and run programs. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { projectDirectory } from './process.mjs';

/** The longest usable TMPDIR. A socket's path has at most 107 bytes, and the tests need the rest. */
const TEMPORARY_PATH_LENGTH_MAX = 32;
/** Matches a path that needs no quotes in a shell script or in ssh_config. */
const PLAIN_PATH_PATTERN = /^[\w./-]+$/;

/**
 * Sets TMPDIR to the first suitable one of the user's temporary directory, /tmp and /var/tmp.
 *
 * @throws A one-line error if none is suitable.
 */
export function selectTemporaryDirectory() {
  const directory = [tmpdir(), '/tmp', '/var/tmp']
    .filter(canRunProgramsIn)
    .map((each) => realpathSync(each))
    .find((each) => each.length <= TEMPORARY_PATH_LENGTH_MAX && PLAIN_PATH_PATTERN.test(each));
  if (!directory) {
    throw new Error(
      `cannot write and run programs in /tmp or /var/tmp; set TMPDIR to a directory that allows both, with an ASCII path of at most ${TEMPORARY_PATH_LENGTH_MAX} characters and no spaces`,
    );
  }
  process.env.TMPDIR = directory;
}

/** Throws a one-line error if dsh cannot be built or tested where it has been cloned. */
export function checkProjectDirectory() {
  // npm puts the project's tools into PATH, which cannot quote its separator.
  if (projectDirectory.includes(':')) {
    throw new Error(`${projectDirectory} contains a colon; move the clone to another directory`);
  }
  if (!canRunProgramsIn(projectDirectory)) {
    throw new Error(
      `cannot write and run programs in ${projectDirectory}; clone dsh into a directory that allows both`,
    );
  }
}

/**
 * Returns false if a directory is missing, read-only or full, or is mounted with `noexec`.
 * @param {string} parent
 */
function canRunProgramsIn(parent) {
  let directory;
  try {
    directory = mkdtempSync(`${parent}/.dsh-probe-`);
    writeFileSync(`${directory}/program`, '#!/bin/sh\n', { mode: 0o700 });
    return spawnSync(`${directory}/program`).status === 0;
  } catch {
    return false;
  } finally {
    if (directory) rmSync(directory, { recursive: true });
  }
}
