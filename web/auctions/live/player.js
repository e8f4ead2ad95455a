/** Plays a ring's video: an external stream, or the media server's by WebRTC or else HLS. It retries for as long as it runs. */
/** @import { Ring } from "./ring.js" */
import { t } from "./language.js";
import { write } from "./livetext.js";
import { at, grid, make, show } from "./page.js";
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
const NOT_FOUND = 404;

const hasNativeHls = () => at("player-video").canPlayType("application/vnd.apple.mpegurl") !== "";

/** Counts the video frames and the audio packets that have arrived by WebRTC. @param {RTCPeerConnection | null} peer */
async function received(peer) {
  const counts = { video: 0, audio: 0 };
  (await peer?.getStats())?.forEach((/** @type {RTCInboundRtpStreamStats} */ report) => {
    if (report.type === "inbound-rtp") {
      const isAudio = report.kind === "audio";
      counts[isAudio ? "audio" : "video"] += (isAudio ? report.packetsReceived : report.framesDecoded) ?? 0;
    }
  });
  return counts;
}

/** WebRTC cannot carry AAC, which OBS sends. @param {string} url @param {AbortSignal} signal */
const playlistHasSound = async (url, signal) => /CODECS="[^"]*mp4a/.test(await (await fetchMedia(url, {}, signal)).text());

export class Player {
  /** @param {Ring} ring */
  constructor(ring) {
    this.ring = ring;
    /** The external address, "server" or "none"; empty before the ring is known. */
    this.source = "";
    this.control = new AbortController();
    this.failures = 0;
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
    Object.assign(this, { source, control: new AbortController(), failures: 0 });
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
    [at("player-video"), at("player-sound")].forEach((part) => show(part, mode === "webrtc" || mode === "hls"));
    show(at("player-none"), mode === "none");
    show(at("player-lag"), mode === "hls" || mode === "frame");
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
    // Without a stream, HLS has nothing to play either.
    const needsHls = await this.playWebRtc(server, signal).catch((error) => !(error instanceof MediaRejection && error.status === NOT_FOUND));
    signal.throwIfAborted();
    if (needsHls) {
      await fetchMedia(server.hls_url, {}, signal);
      if (!hasNativeHls() || !(await this.playHls(server.hls_url, signal))) {
        await this.playServersPlayer(server, signal);
      }
    }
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
      while (session.isConnected && stalled < STALLED_CHECKS && !isSoundMissing) {
        await pause(CHECK_MS, signal);
        checks += 1;
        const { video, audio } = await received(session.peer);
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

  /** Returns when the stream ends: false if it never played. @param {string} url @param {AbortSignal} signal */
  async playHls(url, signal) {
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
    }
    return checksPlayed > 1;
  }

  /** Throws when the stream ends. @param {{player_url: string, hls_url: string}} server @param {AbortSignal} signal */
  async playServersPlayer({ player_url: url, hls_url: playlist }, signal) {
    this.showNothing();
    this.showFrame(url);
    for (;;) {
      await pause(PLAYLIST_CHECK_MS, signal);
      await fetchMedia(playlist, {}, signal);
    }
  }

  /** @param {string} src */
  showFrame(src) {
    // Video platforms refuse to play without a referrer, which the gateway's pages otherwise do not send.
    const attributes = { sandbox: "allow-scripts allow-same-origin", allow: "autoplay; fullscreen", referrerpolicy: "strict-origin-when-cross-origin" };
    at("player").append(make("iframe", { ...attributes, title: t("Live video"), src }));
    this.showMode("frame");
  }
}
