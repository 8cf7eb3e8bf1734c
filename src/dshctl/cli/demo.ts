/** Keeps the commands that act on the real machine out of `npm run demo`. */
import type { Command } from '@commander-js/extra-typings';
import { demoDirectory } from '../../installation/private-directory.ts';

/** Throws inside the demo. It is meant as a `preAction` hook. */
export function refuseInDemo(command: Pick<Command, 'name'>): void {
  if (demoDirectory === undefined) return;
  throw new Error(`${command.name()} would change your real cluster; exit the demo first`);
}
