/** Defines the state that the steps of one synchronization share. */
import type { AccessCheck } from '../../export-policy/path-access.ts';
import type { Base } from '../../project/files/base.ts';
import type { Listing } from '../../project/files/reconcile.ts';
import type { FileSet } from './file-set.ts';
import type { Reporter } from '../protocol.ts';
import type { SyncRecord } from '../state/record.ts';
import type { RemoteListing } from '../node/remote-listing.ts';
import type { Workspace } from '../node/workspace.ts';

/** The project and its workspace, both locked and listed. */
export interface Comparison<Local extends FileSet = FileSet> extends CommandContext {
  readonly workspace: Workspace;
  readonly record: SyncRecord;
  readonly local: Local;
  readonly remote: RemoteListing;
}

/** The settings of the command that the files are copied for. */
export interface CommandContext {
  /** Whether other commands are running in the workspace. */
  readonly isShared: boolean;
  readonly projectId: string;
  readonly policy: AccessCheck;
  /** The `DEVICE INODE` of each file that dsh's own output goes to. */
  readonly outputFiles: readonly string[];
  readonly report: Reporter;
}

/** The state of both sides after a fetch, as the pure planners of an upload see them. */
export interface UploadSides {
  readonly base: Base;
  /** The files, links and directories that the workspace should have. */
  readonly local: Pick<Listing, 'entries' | 'digests'>;
  /** The names of the copied set that the project lacks, and that the workspace may still have. */
  readonly absentNames: readonly string[];
  /** The absent names that are included or ignored, so that git cannot restore them. */
  readonly preciousNames: ReadonlySet<string>;
  /** The names whose remote change could not be fetched. The command gets the node's version. */
  readonly unfetchedNames: ReadonlySet<string>;
  readonly remote: Pick<RemoteListing, 'entries' | 'prunedNames' | 'openNames'>;
  /** Whether other commands are running. Their changes then stay, unless the user has edited the file. */
  readonly isShared: boolean;
}
