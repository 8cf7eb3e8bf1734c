/** The messages between the agent and the program that copies a project. Each is a line of JSON. */
import type { PathSpec } from '../project/copy/decisions.ts';
import type { Project } from '../project/copy/identity.ts';
import type { Moves } from '../project/copy/relocation.ts';

/** The variable in which a detached job carries the ID of the project that it was submitted in. */
export const PROJECT_VARIABLE = 'DSH_JOB_PROJECT';

/** What the program is asked to do. */
export type SyncMessage = { readonly inspect: InspectionRequest } | { readonly copy: SyncRequest };

/** A request to examine a command's project, before the command has a node. */
export interface InspectionRequest {
  /** The command's local working directory. */
  readonly directory: string;
  readonly includedPaths: readonly string[];
  /** The `DEVICE INODE` of each file that the command's output goes to. */
  readonly outputFiles: readonly string[];
  /** Whether to refuse the command if an ignored local file is undecided. */
  readonly checksDecisions: boolean;
}

/** What is known about a project before its command is placed. */
export interface Inspection {
  readonly projectId: string;
  /** The hosts on which commands have written files that are not copied, the latest first. */
  readonly buildNodes: readonly string[];
}

/** A request to prepare a workspace, or to fetch from it. */
export interface SyncRequest extends Omit<InspectionRequest, 'checksDecisions'> {
  readonly node: string;
  readonly destination: string;
  readonly remoteShell: readonly string[];
  /** The node's identity (`ssh/host-identity.ts`), unless it is trusted. */
  readonly untrustedIdentity?: string | undefined;
  /** The environment of a client that reaches the node through the same agent. */
  readonly clientEnvironment: NodeJS.ProcessEnv;
  readonly leaseMs: number;
  readonly argv: readonly string[];
  /** The ID of the detached job that the command belongs to. That was checked at its submission. */
  readonly jobId?: string | undefined;
  readonly umask: number;
  /** The command's rules of the export policy. */
  readonly rules: readonly string[];
  /** The `lockPath` of each workspace in which a command is running. */
  readonly busyLockPaths: readonly string[];
  /** The workspace to fetch from, as the first request returned it. Absent before the command. */
  readonly prepared?: PreparedWorkspace | undefined;
  /** Whether the command has exited with 0. */
  readonly hasSucceeded?: boolean;
}

/** A workspace that is ready for a command. */
export interface PreparedWorkspace {
  readonly project: Project;
  /** The names of its repositories. */
  readonly repositories: readonly string[];
  /** The command's working directory on the node. */
  readonly directory: string;
  readonly moves: Moves;
  /** The request's `includedPaths`. */
  readonly given: readonly PathSpec[];
  /** The file that the command must lock. */
  readonly lockPath: string;
  /** The local directory of the workspace's record. */
  readonly recordDirectory: string;
  readonly start: StartState;
}

/**
 * The state of a workspace when a command started, used to detect what has happened to it
 * meanwhile.
 */
export interface StartState {
  readonly lastConflict: string;
  readonly marker: string;
  /** Whether another node may have had results that the workspace lacks. */
  readonly lacksResults: boolean;
}

/** A line on the program's stdout. The last one for each request is `done` or `error`. */
export type SyncEvent<Value = unknown> =
  { readonly kind: Severity; readonly message: string } | UnexpectedErrorEvent | SyncOutcome<Value>;

/** The stack of an unexpected error, for the agent's log. */
interface UnexpectedErrorEvent {
  readonly kind: 'unexpected-error';
  readonly stack: string;
}

/** The outcome of a request. After an error that `isNodeSpecific`, another node may still work. */
export type SyncOutcome<Value> =
  | { readonly kind: 'done'; readonly value: Value }
  | { readonly kind: 'error'; readonly message: string; readonly isNodeSpecific: boolean };

/**
 * The severity of a message. `-q` hides a `notice`, but not a `warning`. After a `failure`, the
 * command must not appear to have succeeded.
 */
export type Severity = 'notice' | 'warning' | 'failure';

/** A callback that shows a message to the user. */
export type Reporter = (kind: Severity, message: string) => void;

/** A line on the program's stdin. The program stops if its stdin ends. */
export interface SyncLine {
  /** The command's `NAME=value` entries, which replace the program's. */
  readonly environment: readonly string[];
  readonly message: SyncMessage;
}

/** Marks a shell on the node whose environment may be outdated. packaging/host/workspace.sh reads it. */
export const EARLIER_LOGIN_VARIABLE = 'DSH_EARLIER_LOGIN';

/** How such a shell refuses to create a workspace, because XDG_DATA_HOME may have changed. */
export const NEEDS_NEW_SHELL = 'a new workspace needs a new shell';
