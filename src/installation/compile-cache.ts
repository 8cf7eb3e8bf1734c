/**
 * Turns on V8's compile cache for the code that is loaded after this module. The build puts it before
 * each program that users wait for (`tools/build/rolldown.config.mjs`).
 */
import { enableCompileCache, flushCompileCache } from 'node:module';
import { findPrivateDirectory, isInRemoteCommand, privatePaths } from './private-directory.ts';

/** A service may never exit by itself, and has compiled what its start needs by then. */
const FLUSH_DELAY_MS = 2000;

// The cache holds code, so it must be where neither other users nor nodes can write.
const directory = !isInRemoteCommand() && findPrivateDirectory(privatePaths.persistent());
if (directory) {
  enableCompileCache(`${directory}/compiled`);
  setTimeout(flushCompileCache, FLUSH_DELAY_MS).unref();
}
