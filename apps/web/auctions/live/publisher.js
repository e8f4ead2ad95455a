/** Publishes the console's camera, or a test picture, by WHIP. It reconnects until it is stopped, or the sale ends. */
/**
 * @import { Ring } from "./ring.js"
 * @typedef {{stream: MediaStream, stop?: () => void}} Source
 */
import { t } from "../../common/language.js";
import { at, failureText, grid, Said, say, show } from "../../common/page.js";
import { staffCall } from "../office/staffcall.js";
import { startTestPicture } from "./testpicture.js";
import { MediaRejection, MediaSession, pause, retryMs } from "./webrtc.js";

const RETRY_MS_MAX = 5_000;
const CHECK_MS = 250;
/** The status for a second publisher, among others. */
const REJECTED = 401;
const CAMERA = { width: { ideal: 1_280 }, height: { ideal: 720 }, frameRate: { ideal: 25 } };
/** Echo cancellation and noise suppression are made for calls, and would swallow the room. */
const MICROPHONE = { echoCancellation: false, noiseSuppression: false };
/** The codecs that MediaMTX can record, best first. VP8, which browsers prefer, is not among them. */
const RECORDABLE = ["video/H264", "video/VP9", "video/AV1"];

/** A failure that a retry would not fix. */
class Hopeless extends Said {}

/** @param {Ring} ring */
export async function readVideoKey({ sale, number }) {
  const which = { sale_id: sale.id, ring: number };
  if (!(await grid.call("video", which)).server) {
    throw new Hopeless(t("There is no video, because no media server is set up. You can still show an external stream."));
  }
  return staffCall("video_key", which);
}

/** @returns {Promise<Source>} */
async function openCamera() {
  if (!navigator.mediaDevices) {
    throw new Hopeless(t("The browser does not allow the camera. Please check its permissions."));
  }
  const open = (/** @type {MediaTrackConstraints | false} */ audio) => navigator.mediaDevices.getUserMedia({ video: CAMERA, audio });
  try {
    return { stream: await open(MICROPHONE).catch(() => open(false)) };
  } catch (error) {
    const isDenied = error instanceof DOMException && error.name === "NotAllowedError";
    throw isDenied ? new Hopeless(t("The browser does not allow the camera. Please check its permissions.")) : new Said(t("The camera has dropped out. Reconnecting…"));
  }
}

/** @param {RTCPeerConnection} peer @param {MediaStream} stream */
async function addTracks(peer, stream) {
  for (const track of stream.getTracks()) {
    const transceiver = peer.addTransceiver(track, { direction: "sendonly" });
    if (track.kind === "video") {
      const codecs = RTCRtpSender.getCapabilities("video")?.codecs ?? [];
      transceiver.setCodecPreferences?.(RECORDABLE.flatMap((type) => codecs.filter(({ mimeType }) => mimeType === type)));
      // Each change of resolution would split the recording.
      await transceiver.sender.setParameters({ ...transceiver.sender.getParameters(), degradationPreference: "maintain-resolution" }).catch(() => {});
    }
  }
}

export class Publisher {
  /** @param {Ring} ring @param {() => boolean} isStreamArriving whether the media server has a stream, from whichever source */
  constructor(ring, isStreamArriving) {
    this.ring = ring;
    this.isStreamArriving = isStreamArriving;
    /** The session that is on air. @type {MediaSession | null} */
    this.session = null;
    /** Null while nothing is published. @type {AbortController | null} */
    this.control = null;
    this.failures = 0;
    addEventListener("beforeunload", (event) => this.control && event.preventDefault());
  }

  get isOnAir() {
    return this.session?.isConnected === true;
  }

  /** Switches the camera off when the sale is over. */
  follow() {
    const stage = this.ring.sale.head?.stage;
    if (this.control && (stage === "ended" || stage === "cancelled")) {
      this.stop();
      say(at("publish-state"), "info", t("The sale has ended."));
    }
  }

  /** @param {"camera" | "test"} kind */
  start(kind) {
    this.stop();
    this.control = new AbortController();
    this.failures = 0;
    show(at("publish-stop"), true);
    say(at("publish-state"), "info", t("Connecting…"));
    // `run` ends only when it is stopped, so its rejection is ignored.
    this.run(kind, this.control.signal).catch(() => {});
    this.follow();
  }

  stop() {
    this.control?.abort();
    this.control = null;
    show(at("publish-stop"), false);
    show(at("publish-preview"), false);
    say(at("publish-state"), "info", "");
  }

  /** @param {"camera" | "test"} kind @param {AbortSignal} signal */
  async run(kind, signal) {
    for (;;) {
      const error = await this.publish(kind, signal).catch((/** @type {unknown} */ failure) => failure);
      signal.throwIfAborted();
      error instanceof Hopeless && this.stop();
      say(at("publish-state"), "error", error instanceof Said ? failureText(error) : t("The video is interrupted. Reconnecting…"));
      await pause(retryMs(this.failures++, RETRY_MS_MAX), signal);
    }
  }

  /** Returns or throws when the camera or the connection is lost. @param {"camera" | "test"} kind @param {AbortSignal} signal */
  async publish(kind, signal) {
    const { whip_url: url } = await readVideoKey(this.ring);
    /** @type {Source} */
    const { stream, stop } = kind === "camera" ? await openCamera() : startTestPicture();
    const session = new MediaSession();
    try {
      signal.throwIfAborted();
      at("publish-preview").srcObject = stream;
      show(at("publish-preview"), true);
      await this.connect(session, url, stream, signal);
      Object.assign(this, { session, failures: 0 });
      const [picture] = stream.getVideoTracks();
      while (session.isConnected) {
        if (picture.readyState === "ended") {
          throw new Said(t("The camera has dropped out. Reconnecting…"));
        }
        this.showState(kind === "camera" && picture.muted);
        await pause(CHECK_MS, signal);
      }
    } finally {
      session.close();
      stream.getTracks().forEach((track) => track.stop());
      stop?.();
    }
  }

  /** Stands by for as long as another source is on air. @param {MediaSession} session @param {string} url @param {MediaStream} stream @param {AbortSignal} signal */
  async connect(session, url, stream, signal) {
    for (;;) {
      try {
        return await session.open(url, (peer) => addTracks(peer, stream), signal);
      } catch (error) {
        if (!(error instanceof MediaRejection && error.status === REJECTED && this.isStreamArriving())) {
          throw error;
        }
      }
      session.close();
      const text = t("Another source is on air. This one takes over when it stops.");
      at("publish-state").textContent === text || say(at("publish-state"), "info", text);
      await pause(retryMs(this.failures++, RETRY_MS_MAX), signal);
    }
  }

  /** @param {boolean} isFrozen whether the camera is connected but delivers no frames */
  showState(isFrozen) {
    const onAir = this.ring.notices.stream_url ? t("On air, but bidders see the external stream.") : t("On air");
    const text = isFrozen ? t("The camera has dropped out. Reconnecting…") : onAir;
    at("publish-state").textContent === text || say(at("publish-state"), isFrozen ? "error" : "good", text);
  }
}
