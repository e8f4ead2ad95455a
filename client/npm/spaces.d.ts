/** Type declarations for spaces.js. See docs/reference/spaces.md for the operations and their limits. */

import type { FoundPage, Paging, Spacegrid, SpacegridError, Subscription } from "./spacegrid.js";

export interface Entry<Value = any> {
  key: string;
  value: Value;
  /**
   * Grows with each write and take, also across deletions, so it serves as a fencing token.
   * After a restore, that needs a clock that is past the lost grid's last write.
   */
  version: number;
  expires_at?: string;
  leased_until?: string;
  /** How often the entry has been leased since it was written as a new job. */
  deliveries?: number;
  /** The job's failed attempts, and the error of the last one. */
  failures?: number;
  error?: string;
  /** A `lock` has no value yet. */
  kind?: "result" | "dead" | "lock" | (string & {});
}
/** `entries` is the sum of the others. */
export type Counts = Record<"entries" | "waiting" | "delayed" | "leased" | "dead" | "results", number>;
/** An entry that `take` has returned, or its key and version. */
export type Lease = Pick<Entry, "key" | "version" | "leased_until">;

export interface Written {
  version: number;
  created: boolean;
  expires_at?: string;
}
export interface Incremented extends Written {
  /** The sum; a bigint from 2^53. */
  value: number | bigint;
}

export interface CallOptions {
  deadlineMs?: number;
  /** A command that has already been sent may still run. */
  signal?: AbortSignal;
  /** To repeat a command whose outcome is unknown, pass the `key` of its error. */
  idempotencyKey?: string;
}
export interface Conditional {
  /** Fail with `version_conflict` unless the entry has this version. An absent entry has version 0. */
  ifVersion?: number;
}
export interface Expiring {
  /** 0 means no expiry. Without it, a write gets the space's default lifetime, and a patch keeps the deadline. An increment uses it only for a new entry. */
  ttlMs?: number;
}

export interface Delayed {
  /** No take gets the entry before this time has passed. */
  delayMs?: number;
}

export interface SetAside {
  /** Only a take of its key gets a `result`, and no take gets a `dead` job. */
  kind?: "result" | "dead";
}

/** A merge patch (RFC 7396): objects are merged, `null` removes a field, and other values replace. */
export type Patch<Value> = Value extends readonly unknown[] ? Value : Value extends object ? { [Field in keyof Value]?: Patch<Value[Field]> | null } : Value;

export type Operation<Value = any> = { key: string } & (
  | ({ op: "write"; value: Value } & SetAside & Delayed & Conditional & Expiring)
  | ({ op: "patch"; patch: Patch<Value> } & Conditional & Expiring)
  | ({ op: "delete" } & Conditional)
  | ({ op: "increment"; by: number | bigint; field?: string } & Expiring)
  | ({ op: "touch" } & Conditional & Expiring)
  | ({ op: "retry" } & Conditional)
  | { op: "check"; ifVersion: number }
  | { op: "ack" | "release"; version: number }
  | ({ op: "release"; version: number } & Delayed)
  | { op: "renew"; version: number; leaseMs?: number }
);

export type Scalar = string | number | bigint | boolean | null;
export interface Filter {
  /** The start of the keys. */
  prefix?: string;
  /** Values of indexed fields by dotted path, and at most one range. */
  where?: Record<string, Scalar | { gt?: Scalar; gte?: Scalar; lt?: Scalar; lte?: Scalar }>;
}
export interface Query extends Filter, Paging, CallOptions {
  reverse?: boolean;
  state?: "waiting" | "delayed" | "leased" | "dead" | "result";
}
export interface Take extends Filter, CallOptions {
  key?: string;
  /** Only keys that begin with `{group}`. */
  group?: string;
  /** Without it, a take by `key` or `group` removes the entry at once, and any other take has a lease of 30 s. */
  leaseMs?: number;
  /** How long to wait for an entry, up to `Infinity`. A reconnection can add up to 20 s. */
  waitMs?: number;
  /** With `key` and `leaseMs`: makes an absent entry, as `lock` does. */
  create?: boolean;
}

/** A lock or job whose lease renews itself. `value` is that of the take. */
export interface HeldLease<Value = any> extends Required<Pick<Entry<Value>, "key" | "value" | "deliveries" | "failures">> {
  /** The fencing token. */
  readonly token: number;
  /** By this process's monotonic clock, so it is right even after the event loop was blocked. */
  readonly isHeld: boolean;
  /** Aborts when the lease is lost. */
  readonly signal: AbortSignal;
  /** Throws `lease_lost` unless the lease is held. Sends no request. */
  check(): void;
  /** After another client's write it fails with `version_conflict`, and the lease goes on. */
  patch(patch: Patch<Value>): Promise<void>;
  /**
   * Finishes the job now, atomically with `results`, whose keys need the job's `{group}`.
   * If that is rejected, the lease goes on. Unless the handler then finishes the job, it counts as failed.
   */
  ack(results?: readonly Operation<Value>[]): Promise<void>;
  /** Returns the entry now. It can be taken again after `delayMs`, or if that is rejected, as a failed job can. */
  release(options?: Delayed): Promise<void>;
}
export interface WorkOptions extends Filter {
  group?: string;
  /** By default 30 s. */
  leaseMs?: number;
  /** Ends the loop after the current job. Closing the client ends it too. */
  signal?: AbortSignal;
  /** Gets failed jobs and lost leases with their key, and outages. The default is `console.error`. */
  onError?(this: void, error: unknown, key?: string): void;
}

export interface Removal {
  /** May be unknown to the watcher. */
  key: string;
  removed: "deleted" | "expired" | "evicted" | "taken" | "acknowledged" | "unmatched" | (string & {});
}
export interface Changes<Value = any> {
  /** A snapshot begins: forget all entries first. This can happen at any time. */
  reset: boolean;
  /** To be applied in order. May be empty. */
  changes: (Entry<Value> | Removal)[];
  /** Whether the snapshot, or the replay of missed changes, is complete. */
  synced: boolean;
}
export interface WatchHandlers<Value = any> {
  onChanges(changes: Changes<Value>): void;
  /**
   * Called when the watch ends for good, such as with `not_found` for a dropped space, and with `unauthenticated` when it
   * cannot resume until there is a valid token. Without it, the client emits `error`.
   */
  onError?(error: SpacegridError): void;
}
export interface CopyOptions<Value = any> extends Pick<WatchHandlers, "onError"> {
  /** Called when the copy is complete, and after each change. */
  onChange?(entries: ReadonlyMap<string, Entry<Value>>): void;
  /** The longest silence until the copy is first complete. */
  deadlineMs?: number;
  /** Cancels the loading. */
  signal?: AbortSignal;
}
export interface LiveCopy<Value = any> {
  /** By key, in no particular order. It is always the same map, and never holds half a snapshot. */
  readonly entries: ReadonlyMap<string, Entry<Value>>;
  /** False from a lost connection until the copy has caught up, and after its end. */
  readonly isLive: boolean;
  close(): void;
}

/** A space that `grid space create` has made. Concurrent calls travel in batches, and run in any order. */
export class Space<Value = any> {
  /** Sends no request. */
  constructor(grid: Spacegrid, name: string);
  readonly name: string;
  write(key: string, value: Value, options?: SetAside & Delayed & Conditional & Expiring & CallOptions): Promise<Written>;
  /** With `stale`, any replica answers, which may lag behind. */
  read(key: string, options?: { stale?: boolean } & CallOptions): Promise<Entry<Value> | null>;
  /** Returns whether the entry existed. */
  delete(key: string, options?: Conditional & CallOptions): Promise<boolean>;
  /** An absent entry gives `not_found`. */
  patch(key: string, patch: Patch<Value>, options?: Conditional & Expiring & CallOptions): Promise<Written>;
  /** Adds a number, by default 1, to the value or to the field at a dotted path. An absent entry or field starts at 0. */
  increment(key: string, by?: number | bigint, options?: { field?: string } & Conditional & Expiring & CallOptions): Promise<Incremented>;
  /** Restarts the lifetime, by default the space's, and keeps value and version. Returns whether the entry exists. */
  touch(key: string, options?: Conditional & Expiring & CallOptions): Promise<boolean>;
  count(filter?: Filter & CallOptions): Promise<Counts>;
  /** Applies up to 128 operations in order, all or none. Their keys must begin with the same `{group}`. */
  batch(operations: readonly Operation<Value>[], options?: CallOptions): Promise<Partial<Incremented & Record<"deleted" | "touched" | "retried", boolean>>[]>;
  /** Reads one page. With `partial`, it leaves out the partitions that are down. */
  query(query?: Query & { partial?: boolean }): Promise<FoundPage<Entry<Value>>>;
  /** Yields every match, and fetches pages as they are needed. The deadline applies to each page. */
  queryAll(query?: Query): AsyncIterable<Entry<Value>>;
  /** Returns null if there is no entry in time. An entry that an aborted take still gets is released; without a lease, it is lost. */
  take(take?: Take): Promise<Entry<Value> | null>;
  /** Deletes a leased entry whose work is done. Fails with `lease_lost` if the lease has ended. */
  ack(entry: Lease, options?: CallOptions): Promise<void>;
  /** Lets the lease end `leaseMs` from now, by default 30 s, and updates `entry`. */
  renew(entry: Lease, options?: { leaseMs?: number } & CallOptions): Promise<void>;
  /** Ends the lease, so that the entry can be taken again. */
  release(entry: Lease, options?: Delayed & CallOptions): Promise<void>;
  /**
   * Holds a lock while `action` runs. It is not reentrant, and needs the rights to write and take. `signal` ends only the wait.
   * Fails with `deadline_exceeded` after `waitMs` (by default never), and with `lease_lost` after an action that lost the lock.
   */
  lock<Result>(key: string, action: (lock: HeldLease<Value>) => Result, options?: { leaseMs?: number; waitMs?: number; signal?: AbortSignal }): Promise<Awaited<Result>>;
  /** Runs `handler` for one job after another, also across outages. A return acknowledges the job; after an exception it returns with backoff, or is dead. */
  work(handler: (job: HeldLease<Value>) => unknown, options?: WorkOptions): Promise<void>;
  /** Reports a snapshot, then each change. `from` is the `cursor` of an earlier watch with the same filter. */
  watch(filter: Filter & { from?: string | null }, handlers: WatchHandlers<Value>): Subscription;
  /** Keeps the matching entries in memory. Resolves when the copy is complete. */
  liveCopy(filter?: Filter, options?: CopyOptions<Value>): Promise<LiveCopy<Value>>;
}
