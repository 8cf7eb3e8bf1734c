/** What the steps of one synchronization share. */
import type { AccessCheck } from '../export-policy/path-access.ts';
import type { FileSet } from './file-set.ts';
import type { Reporter } from './protocol.ts';
import type { SyncRecord } from './record.ts';
import type { RemoteListing } from './remote-listing.ts';
import type { Workspace } from './workspace.ts';

/** Both sides, locked and listed. */
export interface Comparison<Local extends FileSet = FileSet> {
  readonly workspace: Workspace;
  readonly record: SyncRecord;
  readonly local: Local;
  readonly remote: RemoteListing;
  /** Whether other commands are running in the workspace. */
  readonly isShared: boolean;
  readonly policy: AccessCheck;
  readonly report: Reporter;
}
