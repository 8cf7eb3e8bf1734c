/** What `dshctl clean` needs to know about each kind of thing that dsh stores. */

/** Something that stays until the user deletes it. */
export interface StoredItem {
  readonly kind: 'snapshot' | 'workspace' | 'storage' | 'log' | 'trash';
  /** The argument of `dshctl clean` that names it, or the path of a project's trash. */
  readonly name: string;
  /** Measures it, and changes nothing. */
  inspect(): Inspection | Promise<Inspection>;
  /** Deletes it. Throws if it is in use, or has work that was not given up with `--force`. */
  remove(): Removal | Promise<Removal>;
}

/** The result of `StoredItem.inspect`. */
export interface Inspection {
  readonly bytes: number;
  /** When it was last used, in milliseconds since 1970. */
  readonly usedMs: number;
  /** Why deleting it is not safe. */
  readonly obstacle?: string | undefined;
}

/** The result of `StoredItem.remove`. What the user has not asked to delete stays without an error. */
export interface Removal {
  readonly isDeleted: boolean;
  readonly lines: readonly string[];
}
