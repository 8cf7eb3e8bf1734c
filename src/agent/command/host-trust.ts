/** Opens a command's channel if the host may have what the command would give it (`ssh/trust.ts`). */
import { basename } from 'node:path';
import type { StartFailure } from '../../core/command/command-state.ts';
import type { RunnerPlacement } from '../../core/command/placement.ts';
import { createCredentialFilter, listWithheld } from '../../core/credentials.ts';
import { orUndefined } from '../../core/result.ts';
import { formatSuggestion, suggestDshctl } from '../../core/text/shell-command.ts';
import { editCommandText, readCommandText } from '../../core/wire/command.ts';
import { fromBytes, readStrings } from '../../os/processes/process-attributes.ts';
import { identifyHost, readHostIdentity } from '../../ssh/host-identity.ts';
import { TARGET_NODE_VARIABLE } from '../../core/names.ts';
import { isTrusted, reportWithheld } from '../../ssh/trust.ts';
import { getWatchablePid } from '../filesystem/session/fence.ts';
import { logIfBug } from '../log.ts';
import { isQuery } from '../placement/without-daemon.ts';
import type { JobRequest } from '../request.ts';
import type { Channel } from '../transport/channel.ts';
import type { SshTarget } from '../transport/ssh.ts';
import type { Invocation } from './invocation.ts';

/** A channel, and whether its host is trusted. */
export interface HostAccess {
  readonly channel: Channel;
  /** The identity of an untrusted host. Undefined for a trusted one. */
  readonly untrustedIdentity?: string | undefined;
}

type Opener = (target: SshTarget) => Promise<Channel | StartFailure>;

/**
 * The channels whose hosts are trusted, so that a warm command reads no file. Revoking the trust
 * closes the channel.
 */
const trustedChannels = new WeakSet<Channel>();
/** The longest command that a refusal repeats. */
const COMMAND_CHARACTERS_MAX = 600;

/** Opens the channel, or refuses before the login. */
export async function accessHost(
  invocation: Invocation,
  placement: RunnerPlacement,
  target: SshTarget,
  open: Opener,
): Promise<HostAccess | StartFailure> {
  if (placement.membership === 'live') {
    const channel = await open(target);
    return 'reason' in channel ? channel : { channel };
  }
  try {
    return await accessNamedHost(invocation, placement, target, open);
  } catch (error) {
    logIfBug(error);
    return { kind: 'refused', reason: (error as Error).message, isFinal: true };
  }
}

async function accessNamedHost(
  invocation: Invocation,
  placement: RunnerPlacement,
  target: SshTarget,
  open: Opener,
): Promise<HostAccess | StartFailure> {
  const { request, services } = invocation;
  const check = (identity: string) => isTrusted({ ...placement, identity }, target.environment);
  const config = await services.channels.readConfig(target);
  const existing = services.channels.find(target, config);
  let identity = identifyHost(target, config);

  if ((existing && trustedChannels.has(existing)) || (await check(identity))) {
    const channel = await open(target);
    if ('reason' in channel) return channel;
    if (trustedChannels.has(channel)) return { channel };
    // The cached configuration may be older than the one that the login has used.
    identity = await readHostIdentity(target, target.environment);
    if (await check(identity)) {
      trustedChannels.add(channel);
      return { channel };
    }
  }

  if (request.files === 'mount') return refuse(request, placement);
  const forwardsAgent = /^forwardagent (?!no$)/m.test(config);
  return await accessUntrustedHost(invocation, { ...target, identity, forwardsAgent }, open);
}

async function accessUntrustedHost(
  { request, notifier }: Invocation,
  { identity, forwardsAgent, ...target }: SshTarget & { identity: string; forwardsAgent: boolean },
  open: Opener,
): Promise<HostAccess | StartFailure> {
  const { environment } = readCommandText(request.command);
  // dshctl needs no ssh agent there, and its polls would keep one within reach for days.
  const isDshctl = environment.some((entry) => entry.startsWith(`${TARGET_NODE_VARIABLE}=`));
  const channel = await open(
    forwardsAgent && isDshctl ? { ...target, withholdsAgent: true } : target,
  );
  if ('reason' in channel) return channel;
  if (forwardsAgent && !isDshctl) channel.stopWhenIdle();

  const notice = !isQuery(request) && (await reportWithheld(identity, listWithheld(environment)));
  if (notice) notifier.notify(`${target.destination}: ${notice}`);
  return { channel, untrustedIdentity: identity };
}

/** Returns an encoded command without the credentials in its environment. */
export function omitCredentials(command: Uint8Array): Uint8Array {
  const filter = createCredentialFilter(readCommandText(command).environment);
  return editCommandText(command, (bytes, kind) => {
    if (kind === 'arguments') return bytes;
    const entry = filter(Buffer.from(bytes).toString('latin1'));
    return entry === undefined ? undefined : Buffer.from(entry, 'latin1');
  });
}

function refuse(request: JobRequest, { destination, suggestion }: RunnerPlacement): StartFailure {
  const trust = suggestDshctl('trust', request.remoteShell, destination);
  const hint = suggestion ? ` (did you mean ${suggestion}?)` : '';
  const reason = isQuery(request)
    ? `not a node, and no job was handed over to it${hint}`
    : `not a trusted host${hint}, and this command would give it your files and localhost; if it is your own machine, run: ${trust}; otherwise ${suggestSync(request)}`;
  return { kind: 'refused', reason, isFinal: true };
}

function suggestSync(request: JobRequest): string {
  const argv = orUndefined(() => readStrings(getWatchablePid(request), 'cmdline')) ?? [];
  const [program = '', ...args] = argv.map(fromBytes);
  const command = formatSuggestion(['dsh', '--sync', ...args]);
  const isTypable =
    basename(program) === 'dsh' && !request.isRecipe && command.length <= COMMAND_CHARACTERS_MAX;
  return isTypable ? `run: ${command}` : 'run the command with dsh --sync';
}
