/**
 * Lets commands see this machine's files on nodes that do not share them. For each such node,
 * `dsh-files serve` runs here and `dsh-files mount` there, joined by a remote shell of their own.
 * `file-server-process.ts` speaks with the former.
 */
import { findNativeProgram } from '../../system/native-programs.ts';
import type { Channel } from '../transport/channel.ts';
import { startFilesProcess } from './file-server-process.ts';
import { isWithin } from './mount-table.ts';
import type { CommandFiles } from '../relay.ts';
import { isShared, type Sharing } from './shared-filesystems.ts';
import { type SshTarget, sshWords } from '../transport/ssh.ts';
import { ownerAt, planView, type ViewPlan, type Wishes } from './mount-plan.ts';
import { createViewUsers, type ViewUsers } from './namespace-users.ts';

export interface TravellingFiles {
  /** Makes the view that a command joins on the node of the channel. Rejects with the reason why there is none. */
  show(
    sharing: Sharing,
    wishes: Wishes,
    channel: Channel,
    target: SshTarget,
  ): Promise<CommandFiles>;
  /** Whether a process that has outlived its command may still use a view. */
  hasBackgroundProcesses(): boolean;
  /** Ends all views at once. Otherwise a view ends when its channel is closed and no process uses it. */
  close(): void;
}

/** For other reasons than a lost connection, such as a kernel without FUSE. */
const ASK_AGAIN_MS = 60_000;

/** @param timeoutMs how long a node may take to answer. */
export function createTravellingFiles(timeoutMs: number): TravellingFiles {
  const views = new Map<Channel, Map<string, Promise<View>>>();
  const running = new Set<View>();

  function viewsOn(channel: Channel): Map<string, Promise<View>> {
    const known = views.get(channel);
    if (known) return known;
    const made = new Map<string, Promise<View>>();
    views.set(channel, made);
    void channel.ended.then(() => views.delete(channel));
    return made;
  }

  /** Commands that want the same of the node share a view. */
  function findView(wishes: Wishes, channel: Channel, target: SshTarget): Promise<View> {
    const known = viewsOn(channel);
    const key = JSON.stringify([wishes.usesNodeSystem, wishes.nodeDirectories]);
    const view = known.get(key) ?? startView(wishes, channel, target, timeoutMs);
    if (known.has(key)) return view;
    known.set(key, view);
    view.then(
      (started) => keepRunning(started, channel),
      // Not at once, because each of many commands would wait for the same refusal.
      () => setTimeout(() => known.delete(key), ASK_AGAIN_MS).unref(),
    );
    return view;
  }

  async function keepRunning(view: View, channel: Channel): Promise<void> {
    running.add(view);
    await channel.ended;
    await view.users.whenUnused();
    view.stop();
    running.delete(view);
  }

  return {
    async show(sharing, wishes, channel, target) {
      return enterView(await findView(wishes, channel, target), sharing, wishes);
    },
    hasBackgroundProcesses: () => [...running].some(({ users }) => users.hasBackgroundProcesses()),
    close() {
      for (const view of running) view.stop();
    },
  };
}

async function enterView(view: View, sharing: Sharing, wishes: Wishes): Promise<CommandFiles> {
  const { losses, order } = view;
  const { directory, home } = wishes;
  const plan = await view.arrange(sharing);
  const before = losses.length;
  const needsGrant = !isWithin(directory, home) && ownerAt(plan, directory) === 'caller';
  const user = view.users.add(() => {
    // The view may be gone, and with it all that it remembers.
    if (needsGrant) order(`leave ${directory}`).catch(() => {});
  });
  try {
    // The command must see what has changed here before it was called.
    await Promise.all([needsGrant && order(`own ${directory}`), order('settle')]);
  } catch (error) {
    void user.end();
    throw error;
  }
  return {
    placing: { view: view.process, proof: sharing.proof },
    stampsHere: !isShared(sharing, directory),
    settle: () => order('settle'),
    keep: user.keep,
    leave: () => void user.end(),
    async finish() {
      await view.readAll();
      await user.end();
      // Nobody knows whose write it was, so every command that ran then is told.
      return losses[before] ?? '';
    },
  };
}

interface View {
  readonly process: number;
  readonly users: ViewUsers;
  /** What could not be kept here, as it was reported. */
  readonly losses: readonly string[];
  /** Then `losses` has all that was reported until now. Rejects if the view is gone. */
  readAll(): Promise<void>;
  /** Rejects with the reason if it cannot be done. */
  order(text: string): Promise<void>;
  /** Shows the files of the node where it has the caller's, and others where that has changed. */
  arrange(sharing: Sharing): Promise<ViewPlan>;
  stop(): void;
}

async function startView(
  wishes: Wishes,
  channel: Channel,
  target: SshTarget,
  timeoutMs: number,
): Promise<View> {
  const program = findNativeProgram('dsh-files');
  const shell = sshWords(target, `files ${process.getuid!()} ${process.getgid!()}`);
  const words = [program, 'serve', wishes.home, ...shell] as const;
  const server = await startFilesProcess(words, target.environment, timeoutMs);
  // Commands there would go on without their files, and might seem to succeed.
  server.ended.catch((error: Error) =>
    channel.close(`your files are gone there: ${error.message}`),
  );

  async function order(text: string): Promise<void> {
    const reason = await server.ask(text);
    if (reason !== '') throw new Error(`cannot show your files there: ${text}: ${reason}`);
  }

  let arranged: { sharing: Sharing; plan: ViewPlan; done: Promise<unknown> } | undefined;
  const { losses, readAll } = server;
  try {
    await order(`own ${wishes.home}`);
    if (wishes.usesNodeSystem) await order('show node-system');
  } catch (error) {
    void channel.ended.then(server.stop);
    throw error;
  }
  return {
    process: Number(server.greeting),
    users: createViewUsers({
      isInUse: async () => /busy/i.test(await server.ask('show unused').catch(() => '')),
      // Files that stay open would keep a file system from being unmounted.
      onIdle: (hasBackground) => order(hasBackground ? 'release local' : 'release').catch(() => {}),
    }),
    stop: server.stop,
    losses,
    readAll,
    order,
    async arrange(sharing) {
      if (arranged?.sharing !== sharing) {
        const plan = planView(sharing, wishes);
        const gone = [...(arranged?.plan.keys() ?? [])].filter((path) => !plan.has(path));
        const orders = [
          ...gone.map((path) => `show caller ${path}`),
          ...[...plan].map(([path, owner]) => `show ${owner} ${path}`),
        ];
        arranged = { sharing, plan, done: Promise.all(orders.map(order)) };
      }
      const { plan, done } = arranged;
      await done;
      return plan;
    },
  };
}
