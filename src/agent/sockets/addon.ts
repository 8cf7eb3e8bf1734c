/** Loads the addon for the agent, which can run commands without it. */
import { type Addon, loadAddon } from '../../os/addon.ts';
import { log } from '../log.ts';

/** Returns the addon, or logs why it is unavailable. */
export function tryLoadAddon(): Addon | undefined {
  try {
    return loadAddon();
  } catch (error) {
    log.error(`cannot forward Unix sockets: ${(error as Error).message}`);
    return undefined;
  }
}
