/** Keeps an unresponsive filesystem from blocking the agent. */
import pLimit from 'p-limit';

/** Runs `work` after all earlier work for the same device has settled. */
export type DeviceMutex = <T>(device: bigint, work: () => Promise<T>) => Promise<T>;

/**
 * Creates a mutex that serializes file operations per filesystem.
 *
 * Node.js has four threads for file operations. Without the mutex, a hung NFS server would soon
 * block all four, which would also stall commands that do not use that filesystem.
 */
export function createDeviceMutex(): DeviceMutex {
  const lastWorkByDevice = new Map<bigint, Promise<unknown>>();
  return (device, work) => {
    const result = (lastWorkByDevice.get(device) ?? Promise.resolve()).then(work, work);
    lastWorkByDevice.set(device, result);
    return result;
  };
}

/**
 * Creates a mutex like `createDeviceMutex`, for work that visits every filesystem. One dead server
 * may have many mounts, so those that can hang never get the last thread.
 */
export function createScanMutex(canHang: (device: bigint) => boolean): DeviceMutex {
  const withDeviceLock = createDeviceMutex();
  const withThread = pLimit(THREAD_COUNT - 1);
  return (device, work) => withDeviceLock(device, canHang(device) ? () => withThread(work) : work);
}

/** The size of libuv's thread pool. */
const THREAD_COUNT = 4;

/**
 * Starts a timeout, and returns it with a mutex that restarts it after each file operation. A busy
 * local node must not pass for an unresponsive filesystem, because correcting the result later costs
 * a build a second mount, with empty caches.
 */
export function startInactivityTimeout(
  timeoutMs: number,
  withDeviceLock: DeviceMutex,
): {
  timedOut: Promise<'timed-out'>;
  withDeviceLock: DeviceMutex;
} {
  let timer: NodeJS.Timeout;
  return {
    timedOut: new Promise((resolve) => {
      timer = setTimeout(resolve, timeoutMs, 'timed-out').unref();
    }),
    withDeviceLock: (device, operation) =>
      withDeviceLock(device, operation).finally(() => timer.refresh()),
  };
}
