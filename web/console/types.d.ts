/** The documents that the console reads. `cli/platform/src/monitor/` writes them. */
export type Health = "healthy" | "degraded" | "read-only" | "unavailable";
export interface Move { partition: number; from: number | null; to: number | null; reason: string }
export interface GridNode { id: number; zone: string; state: string; version: string | null; feature_level?: number | null; health: Health; reasons: string[]; gateway: string; url?: string | null; tls_url?: string | null; reports_jobs?: boolean; slowest_link?: { node_id: number; round_trip_us: number } | null }
export interface Partition { id: number; health: Health; reasons: string[]; leader: number | null; replicas: number[]; moving: Move | null; commands_per_s: number | null }
export interface Point { at_ms: number; requests: number; rejected: number; failed: number; p50_ms: number | null; p99_ms: number | null; connections: number; pump_lag_ms: number | null }
export interface Objective { name: string; target_percent: number; within_ms?: number; requests: number; missed: number; budget_left_percent: number }
export interface Finding { code: string; severity: "notice" | "warning" | "critical"; subject: string; cause: string; evidence: string[]; action: string }
export interface Size { nodes: number; gateways: number }
export interface Scale {
  settings: { enabled: boolean; nodes_min: number; nodes_max: number; gateways_min: number; gateways_max: number };
  assessment: { wanted: Size; nodes_reason: string; gateways_reason: string | null; driver_problem?: string | null; waiting: string | null } | null;
  history: { at: number; target: Size; reason: string }[];
  is_frozen: boolean;
  peaks: { entity: string; kind: string; starts_at: number; users: number; is_hot: boolean }[];
}
export interface Scenario { name: string; obstacle: string | null; run: { state: "idle" | "running" | "passed" | "failed"; steps: [number, string][]; verdict: string | null } }
export type Backup = { state: "running"; directory: string } | { state: "done"; directory: string; bytes: number; has_keys: boolean } | { state: "failed"; error: string };
export interface BackgroundJob {
  name: string;
  purpose: string;
  state: string;
  problem: { error: string; lasts_ms: number; remedy: string } | null;
  affected: string[];
  last_success_at_ms: number | null;
  backlog: number | null;
}
export interface Overview {
  at_ms: number;
  node_id: number;
  health: Health;
  nodes: GridNode[];
  partitions: Partition[];
  gateways: { url: string }[];
  moves: { planned: number; next: Move[]; activity: string | null } | null;
  scale: Scale | null;
  largest: { entity: string; kind: string; partition: number; bytes: number; budget_bytes: number }[];
  hottest: { entity: string; kind: string; commands_per_s: number }[];
  outbox: { open: number; failed: number };
  has_database: boolean;
  no_apps?: true;
  build_warning: string | null;
  backups: { directory: string | null; latest: Backup | null; interval_s?: number };
  showcase: Scenario[] | null;
  /** Absent from an older node behind the same load balancer. */
  jobs?: BackgroundJob[];
  findings: Finding[];
  points: Point[];
  objectives: Objective[];
  errors: { process: string; at_ms: number; is_error: boolean; message: string; details: string; times: number }[];
}
export interface Job { partition: number; number: number; entity: string; opened_at: string; given_up?: string; kind: string; tries: number; last_error?: string }
export interface DeadLetter { place: string; at_ms: number; kind: string; entity: string; error: string; attempts: number }
export interface Unit {
  status: {
    unit: string; version: number | null; entities: number; bytes: number; calls: number; failures: number; fuel: number; failed: number;
    unmigrated: number; unmigrated_rows?: number; deleting?: number; requests?: number;
    indexes?: Record<string, { entries: number; unfilled: number; skipped: number }>;
    limits?: { unit_bytes: number | null };
  };
  fullest_partition_bytes: number;
  pending: { action: string; activated: number; partitions: number } | null;
}
export interface Page<T> { items: T[]; next: string | null; unreachable: number[] }
export interface FailedTask { entity: string; key: string; task: string; kind: string; name: string; sender: string | null; input: string; error: string; failed_at: number | null }
export interface UnitEntity { entity: string; state_version: number; bytes: number; values: number; timers: number }
export interface UnitEntityDetails { values: Record<string, string>; timers: { name: string; key: string; at: number | null; input: string }[]; next?: string }
export interface UnitDetails {
  history: { at: number; action: string; version: number; digest: string }[];
  lines: [number, { at: number; version: number; entity: string; handler: string; is_error: boolean; text: string }][];
}
export interface ReportKind { name: string; description: string; filters: string[] }
export interface Bars { unit: string; labels?: string[]; times_ms?: number[]; series: { name: string; values: number[] }[] }
export interface Report { columns: { name: string; is_number: boolean }[]; rows: (string | null)[][]; has_more: boolean; chart: Bars | null; chart_error: string | null }
export interface Space extends Unit {
  space: string; entries: number; bytes: number; closed: boolean; status: Unit["status"] & { waiting?: number; delayed?: number; leased?: number; dead?: number };
  definition: { indexes: string[][]; ttl_ms: number | null; attempts?: number; evict?: boolean; schema: unknown; roles: Record<string, string[]> } | null;
}
/** The value is JSON text. */
export interface SpaceEntry {
  key: string; value: string; version: number; expires_at?: string; leased_until?: string; deliveries?: number; failures?: number; error?: string; kind?: string;
}
