/** The tests that CI requires for the mount's guarantees. */
import { COMPLETE_WORK, OUTAGES, SCENARIOS, SOCKETS } from './groups.mjs';

/**
 * The guarantees of `docs/mount.md`, by their bold text.
 * @type {import('./groups.mjs').TestGroups}
 */
export const guarantees = {
  'A command sees every change that was made before it started': {
    [SCENARIOS]: [
      'each new command sees the current files',
      'also with too few inotify watches',
      'no node reads a stale file while all of them add and drop the same watches',
      'directory-locks > each holder sees what the previous one has changed',
      'a directory that was never read reports each change',
      'a command whose events cannot be delivered gets one notice',
    ],
    [SOCKETS]: ['a message does not overtake an earlier change to a file'],
    [OUTAGES]: [
      'no stale size is seen if a stalled mount',
      'the next command resumes an idle mount',
    ],
    'e2e/filesystem/file-forwarding': ['that stdin announces', 'that a signal announces'],
  },
  'Its writes are in your files': {
    [SCENARIOS]: [
      'a program gets the error of close',
      'a file is complete when close returns',
      'fsync of a file reaches the disk',
      'no message overtakes a write',
      'output waits for a write to a frozen disk',
      'a program runs locally as soon as a command has written it',
    ],
  },
  'Names and locks are granted once.': {
    [SCENARIOS]: [
      'O_EXCL does not grant a name twice',
      'unlink fails for a name that a local process has just removed',
      'repeated-lookups > a directory is a lock between two machines',
      'can race to create the same files',
      'directory-locks > a remote lock excludes the caller',
    ],
    'e2e/filesystem/file-forwarding': [
      'provides mutual exclusion',
      'releases a lock when',
      'grants each name',
    ],
  },
  'dsh never silently kills what a command has started.': {
    [COMPLETE_WORK]: [
      'a process substitution finishes its output',
      'a process with redirected output keeps its files',
      'a bounded command leaves nothing behind',
    ],
  },
  'A command consumes only the input that it reads': {
    [COMPLETE_WORK]: ['a loop keeps its input'],
  },
  "Two machines do not share a process's temporary file unnoticed.": {
    [COMPLETE_WORK]: ['the second remote command fails'],
  },
  'A lost write fails the command': {
    [SCENARIOS]: [
      '> write-errors >',
      'full-disk > mv keeps its source',
      'full-disk > write-then-rename keeps the old file',
      'nothing is destroyed after redirected output is lost',
    ],
  },
  'A command that dsh reports as lost or killed': {
    [OUTAGES]: [
      'after kill -9 of dsh, nothing is written',
      'a command that is given up beside another',
      'only the setsid leftovers of a killed command can still write',
    ],
    'e2e/filesystem/failures': ['a finished command holds no disk', 'the local file server dies'],
  },
  'A lost command is repeated only if you ask for that': {
    [OUTAGES]: [
      'only the recipe commands that can be rolled back are rerun',
      'a recipe command that has connected or locked is not rerun',
    ],
    'e2e/faults/node-failure': ['after the command started but'],
  },
  'Placement does not change what an option means': {
    [OUTAGES]: ['placement does not change what an option means'],
    [SOCKETS]: ['a node without seccomp listeners is used only with consent'],
  },
  'Your jobs do not share ports across nodes': {
    [SOCKETS]: ["a job reaches the caller's servers and named ports, but no other job's"],
  },
  'dsh warns if a job ignores its input': {
    [OUTAGES]: [
      'a detached job says that it gets no input',
      'a detached job that reads withheld input fails',
    ],
  },
};
