/**
 * The form of the groups of tests in this directory, and the files that several of them name.
 *
 * Each group maps files below `test`, without `.test.ts`, to parts of full test names, such as
 * `suite > title`. An entry that matches no test is an error.
 *
 * @typedef {Record<string, Record<string, string[]>>} TestGroups
 */

/** Matches every test of a file. */
export const ALL = [''];

/** The files whose tests share one lab among many topics. */
export const COMPLETE_WORK = 'e2e/dsh/complete-work';
export const OUTAGES = 'e2e/faults/outages';
export const SCENARIOS = 'e2e/filesystem/scenarios';
export const SHARED_HOSTS = 'e2e/security/shared-hosts';
export const SOCKETS = 'e2e/localhost/sockets';
