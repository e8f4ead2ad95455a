/** Plays a ring's video: an external stream, or the media server's by WebRTC or else HLS. It retries for as long as it runs. */
/** @import { Ring } from "./ring.js" */
import { t } from "../../common/language.js";
import { write } from "../../common/livetext.js";
import { at, grid, make, show } from "../../common/page.js";
import { readPlaylist, variantOf } from "./playlist.js";
import { fetchMedia, MediaRejection, MediaSession, pause, retryMs, waitUntil } from "./webrtc.js";

const RETRY_MS_MAX = 15_000;
/** A media server is added by a restart of the gateways, which is rare. */
const NO_SERVER_RETRY_MS = 120_000;
const CHECK_MS = 1_000;
const PLAYLIST_CHECK_MS = 5_000;
/** After this many checks without a new frame, the stream counts as lost. */
const STALLED_CHECKS = 8;
/** After this many checks, sound would have arrived by WebRTC. */
const SOUND_CHECKS = 2;
/** A session that ends after no more frames than this cannot play the stream. */
const UNPLAYABLE_FRAMES_MAX = 3;
const HLS_START_MS = 15_000;
/** A browser that fails this often to play a complete playlist gets the media server's player. */
const NATIVE_FAILURES_MAX = 2;
const SECOND_MS = 1_000;
const NOT_FOUND = 404;

const hasNativeHls = () => at("player-video").canPlayType("application/vnd.apple.mpegurl") !== "";

/** Counts the video frames and the audio packets that have arrived by WebRTC, and sums the time that frames were buffered. @param {RTCPeerConnection | null} peer */
async function received(peer) {
  const counts = { video: 0, audio: 0, bufferedS: 0, emitted: 0 };
  (await peer?.getStats())?.forEach((/** @type {RTCInboundRtpStreamStats} */ report) => {
    if (report.type === "inbound-rtp") {
      const isAudio = report.kind === "audio";
      counts[isAudio ? "audio" : "video"] += (isAudio ? report.packetsReceived : report.framesDecoded) ?? 0;
      isAudio || Object.assign(counts, { bufferedS: report.jitterBufferDelay ?? 0, emitted: report.jitterBufferEmittedCount ?? 0 });
    }
  });
  return counts;
}

/** WebRTC cannot carry AAC, which OBS sends. @param {string} url @param {AbortSignal} signal */
const playlistHasSound = async (url, signal) => /CODECS="[^"]*mp4a/.test(await (await fetchMedia(url, {}, signal)).text());

/** @param {string} url the multivariant playlist @param {AbortSignal} signal */
async function fetchPlaylist(url, signal) {
  const index = await fetchMedia(url, {}, signal);
  const media = await fetchMedia(new URL(variantOf(await index.text()), index.url).href, {}, signal);
  return readPlaylist(await media.text());
}

/** @param {number} delayMs `NaN` if it is unknown */
function showDelay(delayMs) {
  const seconds = Math.round(delayMs / SECOND_MS);
  const known = seconds < 1 ? "" : t("The video runs about {seconds} s behind. Go by the price on this page.", { seconds });
  write(at("player-lag"), Number.isNaN(seconds) ? t("The video may run far behind. Go by the price on this page.") : known);
}

export class Player {
  /** @param {Ring} ring */
  constructor(ring) {
    this.ring = ring;
    /** The external address, "server" or "none"; empty before the ring is known. */
    this.source = "";
    this.control = new AbortController();
    this.failures = 0;
    this.nativeFailures = 0;
    /** Whether a stream may come, so that a waiting viewer can already turn its sound on. */
    this.isExpected = false;
    const video = at("player-video");
    at("player-sound").addEventListener("click", () => (video.muted = !video.muted));
    video.addEventListener("volumechange", () => write(at("player-sound"), video.muted ? t("Turn sound on") : t("Turn sound off")));
    // Some phones pause the video of a hidden page.
    document.addEventListener("visibilitychange", () => document.hidden || video.hidden || this.play());
  }

  /** Follows the ring's source. */
  show() {
    const { ring } = this;
    const source = ring.sale.head?.stage === "open" ? (ring.notices.stream_url ?? "server") : "none";
    if (!ring.all.includes(ring.number) || source === this.source) {
      return;
    }
    this.control.abort();
    Object.assign(this, { source, control: new AbortController(), failures: 0, isExpected: false });
    this.showNothing();
    // `run` ends only when it is aborted, so its rejection is ignored.
    source === "none" || this.run(source, this.control.signal).catch(() => {});
  }

  /** @param {string} source @param {AbortSignal} signal */
  async run(source, signal) {
    for (;;) {
      await (source === "server" ? this.playServer(signal) : this.playExternal(source, signal)).catch(() => {});
      signal.throwIfAborted();
      this.showNothing();
      await pause(retryMs(this.failures++, RETRY_MS_MAX), signal);
    }
  }

  showNothing() {
    const video = at("player-video");
    video.srcObject = null;
    video.removeAttribute("src");
    video.load();
    at("player").querySelector("iframe")?.remove();
    this.showMode("none");
  }

  /** @param {"none" | "webrtc" | "hls" | "frame"} mode */
  showMode(mode) {
    at("player").dataset.mode = mode;
    show(at("player-video"), mode === "webrtc" || mode === "hls");
    // A framed player has its own controls.
    show(at("player-sound"), mode === "none" ? this.isExpected : mode !== "frame");
    show(at("player-none"), mode === "none");
    showDelay(mode === "hls" || mode === "frame" ? NaN : 0);
    this.failures = mode === "none" ? this.failures : 0;
  }

  /** A phone that saves power refuses to start by itself, so it gets the browser's play button. */
  play() {
    const video = at("player-video");
    video.play().catch((/** @type {Error} */ error) => (video.controls ||= error.name === "NotAllowedError"));
  }

  /** @param {string} url @param {AbortSignal} signal */
  async playExternal(url, signal) {
    if (!new URL(url).pathname.endsWith(".m3u8")) {
      this.showFrame(url);
      await new Promise((done) => signal.addEventListener("abort", done));
    } else if (hasNativeHls()) {
      await this.playHls(url, signal);
    }
  }

  /** @param {AbortSignal} signal */
  async playServer(signal) {
    const { server } = await grid.call("video", { sale_id: this.ring.sale.id, ring: this.ring.number }, { signal });
    if (!server) {
      await pause(NO_SERVER_RETRY_MS, signal);
      return;
    }
    this.isExpected = true;
    this.showMode("none");
    // Without a stream, HLS has nothing to play either.
    const needsHls = await this.playWebRtc(server, signal).catch((error) => !(error instanceof MediaRejection && error.status === NOT_FOUND));
    signal.throwIfAborted();
    needsHls && (await this.playServersHls(server, signal));
  }

  /** Returns or throws when the stream ends. @param {{player_url: string, hls_url: string}} server @param {AbortSignal} signal */
  async playServersHls(server, signal) {
    while (hasNativeHls() && this.nativeFailures < NATIVE_FAILURES_MAX) {
      const { startMs, isLongEnough } = await fetchPlaylist(server.hls_url, signal);
      if (await this.playHls(server.hls_url, signal, startMs)) {
        this.nativeFailures = 0;
        return;
      }
      this.nativeFailures += Number(isLongEnough);
      this.showNothing();
      await pause(CHECK_MS, signal);
    }
    await this.playServersPlayer(server, signal);
  }

  /** Returns when the stream ends: true if HLS would be better. @param {{whep_url: string, hls_url: string}} server @param {AbortSignal} signal */
  async playWebRtc({ whep_url: url, hls_url: playlist }, signal) {
    const [session, stream] = [new MediaSession(), new MediaStream()];
    const prepare = (/** @type {RTCPeerConnection} */ peer) => {
      ["video", "audio"].forEach((kind) => peer.addTransceiver(kind, { direction: "recvonly" }));
      peer.addEventListener("track", ({ track }) => stream.addTrack(track));
    };
    try {
      await session.open(url, prepare, signal);
      at("player-video").srcObject = stream;
      this.showMode("webrtc");
      this.play();
      let [checks, frames, stalled, isSoundMissing] = [0, 0, 0, false];
      let before = await received(null);
      while (session.isConnected && stalled < STALLED_CHECKS && !isSoundMissing) {
        await pause(CHECK_MS, signal);
        checks += 1;
        const counts = await received(session.peer);
        const { video, audio, bufferedS, emitted } = counts;
        showDelay(emitted > before.emitted ? ((bufferedS - before.bufferedS) / (emitted - before.emitted)) * SECOND_MS : stalled * CHECK_MS);
        before = counts;
        [frames, stalled] = [Math.max(frames, video), video > frames ? 0 : stalled + 1];
        if (checks === SOUND_CHECKS && audio === 0) {
          playlistHasSound(playlist, signal).then((hasSound) => (isSoundMissing = hasSound), () => {});
        }
      }
      // MediaMTX ends the session at the first B-frame, which OBS sends by default and WebRTC cannot carry.
      return isSoundMissing || frames <= UNPLAYABLE_FRAMES_MAX;
    } finally {
      session.close();
    }
  }

  /**
   * Returns when the stream ends: false if it never played.
   * @param {string} url @param {AbortSignal} signal @param {number} startMs when the first picture that will be shown was filmed
   */
  async playHls(url, signal, startMs = NaN) {
    /** @type {HTMLVideoElement & {getStartDate?: () => Date}} */
    const video = at("player-video");
    video.srcObject = null;
    video.src = url;
    this.play();
    await waitUntil(() => video.error !== null || video.readyState >= video.HAVE_METADATA, HLS_START_MS, signal);
    let [position, stalled, checksPlayed] = [video.currentTime, 0, 0];
    video.error || video.readyState < video.HAVE_METADATA ? (stalled = STALLED_CHECKS) : this.showMode("hls");
    while (!video.error && !video.ended && stalled < STALLED_CHECKS) {
      await pause(CHECK_MS, signal);
      const hasMoved = video.currentTime !== position;
      [position, stalled, checksPlayed] = [video.currentTime, hasMoved || video.paused ? 0 : stalled + 1, checksPlayed + Number(hasMoved)];
      // Safari knows the date of its timeline. In other browsers the timeline begins with the first picture.
      showDelay(grid.serverNow() - (video.getStartDate?.().getTime() ?? startMs) - position * SECOND_MS);
    }
    return checksPlayed > 1;
  }

  /** Throws when the stream ends. @param {{player_url: string, hls_url: string}} server @param {AbortSignal} signal */
  async playServersPlayer({ player_url: url, hls_url: playlist }, signal) {
    const { startMs, lowLatencyMs } = await fetchPlaylist(playlist, signal);
    this.showNothing();
    this.showFrame(url);
    showDelay(lowLatencyMs || grid.serverNow() - startMs);
    for (;;) {
      await pause(PLAYLIST_CHECK_MS, signal);
      await fetchMedia(playlist, {}, signal);
    }
  }

  /** @param {string} src */
  showFrame(src) {
    // Video platforms refuse to play without a referrer, which the gateway's pages otherwise do not send.
    const attributes = { sandbox: "allow-scripts allow-same-origin", allow: "autoplay; fullscreen", referrerpolicy: "strict-origin-when-cross-origin" };
    at("player-screen").append(make("iframe", { ...attributes, title: t("Live video"), src }));
    this.showMode("frame");
  }
}
