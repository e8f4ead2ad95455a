/** Asks the media server whether the ring's stream arrives and is recorded. It works for every source, also for OBS. */
/** @import { Ring } from "./ring.js" */
import { readSpans } from "./clipparts.js";
import { t } from "../../common/language.js";
import { at, grid, say } from "../../common/page.js";
import { fetchMedia, MediaRejection, pause } from "./webrtc.js";

const CHECK_MS = 3_000;
/** A media server is added by a restart of the gateways, which is rare. */
const NO_SERVER_RETRY_MS = 120_000;
/** A recording is written about once a second, so one that ends longer ago has stopped. */
const WRITTEN_WITHIN_MS = 5_000;
/** A recording begins with a keyframe, so a new stream gets this many checks before the warning. */
const CHECKS_BEFORE_WARNING = 3;

/** A playlist that does not come in time is waiting for its first segment. @param {string} url @param {AbortSignal} signal */
const hasPlaylist = (url, signal) => fetchMedia(url, {}, signal).then(() => true, (error) => !(error instanceof MediaRejection));

export class StreamCheck {
  /** @param {Ring} ring @param {() => boolean} isPublishing whether this console's own source is connected */
  constructor(ring, isPublishing) {
    this.ring = ring;
    this.isPublishing = isPublishing;
    this.isStarted = false;
    this.isArriving = false;
    /** A stream that has stopped is a fault, unlike one that has not begun. */
    this.hasStopped = false;
    this.unrecordedChecks = 0;
  }

  /** Does nothing until the visitor is known to be staff, and after the first start. */
  start() {
    if (this.ring.isStaff && !this.isStarted) {
      this.isStarted = true;
      void this.run(new AbortController().signal);
    }
  }

  /** @param {AbortSignal} signal */
  async run(signal) {
    const { sale, number } = this.ring;
    while (sale.head?.stage !== "ended" && sale.head?.stage !== "cancelled") {
      // While the grid is away, the connection banner says that the page may be out of date.
      const video = await grid.call("video", { sale_id: sale.id, ring: number }).catch(() => null);
      if (video?.server) {
        await this.check(video.server, signal).catch(() => this.show("error", t("The media server does not answer.")));
      }
      await pause(video && !video.server ? NO_SERVER_RETRY_MS : CHECK_MS, signal);
    }
    this.show("info", "");
  }

  /** @param {{recordings_url: string, hls_url: string}} server @param {AbortSignal} signal */
  async check({ recordings_url: recordings, hls_url: playlist }, signal) {
    const [wasArriving, nowMs] = [this.isArriving, grid.serverNow()];
    // MediaMTX logs an error for each query that finds no recording, so there is none without a stream.
    const isRecorded = (wasArriving || this.isPublishing()) && (await readSpans(recordings, { from: nowMs - WRITTEN_WITHIN_MS, to: nowMs }, signal)).length > 0;
    this.isArriving = isRecorded || this.isPublishing() || (await hasPlaylist(playlist, signal));
    this.unrecordedChecks = this.isArriving && !isRecorded ? this.unrecordedChecks + 1 : 0;
    if (isRecorded) {
      this.show("good", t("The stream arrives and is recorded."));
    } else if (this.unrecordedChecks >= CHECKS_BEFORE_WARNING) {
      this.show("error", t("The stream is not recorded, so the lots get no clips. Ask the operator to check the media server's disk."));
    } else if (this.isArriving) {
      this.show("info", t("Checking the recording…"));
    } else {
      this.hasStopped ||= wasArriving;
      this.show(this.hasStopped ? "error" : "info", t("No stream arrives."));
    }
  }

  /** @param {"error" | "good" | "info"} kind @param {string} text */
  show(kind, text) {
    at("stream-state").textContent === text || say(at("stream-state"), kind, text);
  }
}
