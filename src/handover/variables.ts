/** Tells which of the caller's environment variables a handed-over job does not get. */
import { isSessionVariable } from '../core/session-variables.ts';

/**
 * The pattern of the variables that describe an account on one host, as the session variables do.
 */
const ACCOUNT_VARIABLE =
  /^(?:HOME|USER|LOGNAME|SHELL|TMPDIR|XDG_\w+_HOME|DSH_(?:JOB_STORE|HOLDS_CPUS))=/;

/** Returns whether a job gets the node's value of a `NAME=value` entry. */
export function isNodeVariable(entry: string): boolean {
  return isSessionVariable(entry) || ACCOUNT_VARIABLE.test(entry);
}
