/** Gathers the facts that decide which GPUs a command sees (`core/gpu-visibility.ts`). */
import type { ChosenNode, RunnerPlacement } from '../../core/command/placement.ts';
import {
  type GpuVisibility,
  hideTakenGpus,
  ORIGIN_VARIABLE,
  showGrantedGpus,
  UNRESTRICTED,
} from '../../core/gpu-visibility.ts';
import type { Gpu } from '../../core/gpus.ts';
import { parseEnvironment, readCommandText } from '../../core/wire/command.ts';
import { readUser } from '../../os/user.ts';
import type { Channel } from '../transport/channel.ts';
import { runQuery, STDOUT_ONLY } from '../transport/query.ts';
import { TIME_SCALE } from '../transport/time-scale.ts';
import type { Invocation } from './invocation.ts';
import type { PreparedNode } from './prepare-node.ts';

/** The delay before a command that sees no GPU is told so, which keeps short commands quiet. */
const NOTICE_DELAY_MS = 10_000;
/** The age at which a placement's list of GPUs is replaced, as after a slow login or upload. */
const GPU_LIST_AGE_MS_MAX = 1000;

/** The name and the ID of the account that each channel has logged in to. */
const remoteUserNames = new WeakMap<Channel, readonly string[]>();

/** Returns the GPUs that a command will see when its client runs it. */
export function planLocalGpus(invocation: Invocation, placement: ChosenNode): GpuVisibility {
  const { node, nodeGpus } = placement;
  if (!nodeGpus) return UNRESTRICTED;
  const userNames = [readUser().name, String(process.getuid!())];
  return applyVisibilityRules(invocation, { node, gpus: nodeGpus, userNames }, []);
}

/**
 * Returns the GPUs that a command will see when a runner starts it. Never rejects.
 *
 * @param preparationMs The time since the command was placed.
 */
export async function planRunnerGpus(
  invocation: Invocation,
  { placement, channel, files }: PreparedNode,
  preparationMs: number,
): Promise<GpuVisibility> {
  const { request, services } = invocation;
  const { node, nodeGpus } = placement;
  if (placement.gpus) return showGrantedGpus(node, placement.gpus);
  if (!nodeGpus) return omitStaleSelection(invocation, placement);

  const isStale = preparationMs > GPU_LIST_AGE_MS_MAX;
  const gpus = (isStale && (await services.placer.listGpus(request, node))) || nodeGpus;
  const hasNamedUser = gpus.some(({ state, user }) => state === 'used' && user !== '');
  const userNames = hasNamedUser ? await queryUserNames(channel) : [];
  const login = files.launchParameters.loginEnvironment ?? [];
  const loginEntries = login.map((entry) => Buffer.from(entry).toString());
  return applyVisibilityRules(invocation, { node, gpus, userNames }, loginEntries);
}

/** Has the client show the notice about hidden GPUs, if the command turns out to run for long. */
export function scheduleGpuNotice({ request, reply }: Invocation, { notice }: GpuVisibility): void {
  const isForegroundRecipe = request.isUnderMake && request.detached === undefined;
  if (notice === undefined || request.isRecipe || isForegroundRecipe) return;
  const delayMs = Math.round(NOTICE_DELAY_MS * TIME_SCALE);
  reply({ type: 'delayed-notice', delayMs, message: notice });
}

/** Keeps the GPUs that dsh has selected for an enclosing command from applying to another host. */
function omitStaleSelection(
  invocation: Invocation,
  { node, isLocal }: RunnerPlacement,
): GpuVisibility {
  const { buffer, byteOffset, byteLength } = invocation.request.command;
  // Most commands are not nested, and stay undecoded.
  const isNested = Buffer.from(buffer, byteOffset, byteLength).includes(ORIGIN_VARIABLE);
  return isNested && !isLocal
    ? applyVisibilityRules(invocation, { node, gpus: [], userNames: [] }, [])
    : UNRESTRICTED;
}

function applyVisibilityRules(
  { request }: Invocation,
  facts: { node: string; gpus: readonly Gpu[]; userNames: readonly string[] },
  loginEntries: readonly string[],
): GpuVisibility {
  const { environment: entries } = readCommandText(request.command);
  const environment = parseEnvironment([...loginEntries, ...entries]);
  return hideTakenGpus({ ...facts, environment, isDetached: request.detached !== undefined });
}

/**
 * Asks a node for the user's account, whose name may differ from the local one. If that fails,
 * returns none, so that no GPU counts as the user's own.
 */
async function queryUserNames(channel: Channel): Promise<readonly string[]> {
  if (remoteUserNames.has(channel)) return remoteUserNames.get(channel)!;
  // The account may have no name.
  const argv = ['/bin/sh', '-c', 'id -un; id -u'];
  const fields = { arguments: argv, nullDevices: STDOUT_ONLY, usesNodeLogin: true };
  const result = await runQuery(channel, fields).catch(() => undefined);
  if (!result?.isSuccess) return [];
  remoteUserNames.set(channel, result.output.split('\n').filter(Boolean));
  return remoteUserNames.get(channel)!;
}
