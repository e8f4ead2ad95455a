/** WHIP and WHEP: a WebRTC session with the media server that one HTTP request sets up. Also the waiting that both directions need. */

const REQUEST_MS = 10_000;
/** A STUN or TURN server that does not answer must not hold up the other candidates. */
const GATHERING_MS = 1_500;
const CONNECT_MS = 6_000;
const POLL_MS = 50;
const FIRST_RETRY_MS = 1_000;

/** The media server answered with an error. */
export class MediaRejection extends Error {
  /** @param {number} status */
  constructor(status) {
    super(`the media server answered ${status}`);
    this.status = status;
  }
}

/** Throws if the signal is aborted meanwhile. @param {number} ms @param {AbortSignal} signal */
export async function pause(ms, signal) {
  await new Promise((done) => setTimeout(done, ms));
  signal.throwIfAborted();
}

/** Returns whether the condition came true in time. @param {() => boolean} condition @param {number} ms @param {AbortSignal} signal */
export async function waitUntil(condition, ms, signal) {
  const deadline = performance.now() + ms;
  while (!condition() && performance.now() < deadline) {
    await pause(POLL_MS, signal);
  }
  return condition();
}

/** Exponential backoff with jitter, because all viewers lose a stream at the same moment. @param {number} failures @param {number} mostMs */
export const retryMs = (failures, mostMs) => Math.min(mostMs, FIRST_RETRY_MS * 2 ** failures) * (0.5 + Math.random() / 2);

/** Throws a `MediaRejection` for an error status. @param {string} url @param {RequestInit} request @param {AbortSignal} signal */
export async function fetchMedia(url, request, signal) {
  const control = new AbortController();
  // Only the headers have a deadline: a clip may take long to arrive.
  const timer = setTimeout(() => control.abort(), REQUEST_MS);
  const response = await fetch(url, { ...request, credentials: "omit", signal: control.signal }).finally(() => clearTimeout(timer));
  signal.throwIfAborted();
  if (!response.ok) {
    throw new MediaRejection(response.status);
  }
  return response;
}

/** The STUN and TURN servers in a `Link` header (RFC 9725). @param {string} header @returns {RTCIceServer[]} */
function iceServersOf(header) {
  return [...header.matchAll(/<([^>]+)>([^<]*)/g)].flatMap(([, urls, parameters]) => {
    const value = (/** @type {string} */ name) => new RegExp(`\\b${name}="((?:[^"\\\\]|\\\\.)*)"`).exec(parameters)?.[1].replace(/\\(.)/g, "$1");
    return value("rel") === "ice-server" ? [{ urls, username: value("username"), credential: value("credential") }] : [];
  });
}

export class MediaSession {
  constructor() {
    /** @type {RTCPeerConnection | null} */
    this.peer = null;
  }

  /** A server that closes the session ends its DTLS transport at once, seconds before the connection's state changes. */
  get isConnected() {
    const { peer } = this;
    return peer?.connectionState === "connected" && peer.getReceivers().every(({ transport }) => transport?.state !== "closed");
  }

  /** Resolves once media can flow. @param {string} url @param {(peer: RTCPeerConnection) => unknown} prepare adds the transceivers @param {AbortSignal} signal */
  async open(url, prepare, signal) {
    const options = await fetchMedia(url, { method: "OPTIONS" }, signal);
    const peer = new RTCPeerConnection({ iceServers: iceServersOf(options.headers.get("Link") ?? ""), bundlePolicy: "max-bundle" });
    this.peer = peer;
    await prepare(peer);
    await peer.setLocalDescription();
    await waitUntil(() => peer.iceGatheringState === "complete", GATHERING_MS, signal);
    const answer = await fetchMedia(url, { method: "POST", headers: { "Content-Type": "application/sdp" }, body: peer.localDescription?.sdp }, signal);
    await peer.setRemoteDescription({ type: "answer", sdp: await answer.text() });
    await waitUntil(() => ["connected", "failed"].includes(peer.connectionState), CONNECT_MS, signal);
    if (!this.isConnected) {
      throw new Error("WebRTC did not connect");
    }
  }

  /** The server notices the end of the DTLS transport, so no request is needed. */
  close() {
    this.peer?.close();
  }
}
