/** A worker that answers each message at the time of the next frame. The message is the frame rate. A busy page so builds up no backlog. */
addEventListener("message", ({ data: framesPerS }) => {
  const periodMs = 1_000 / framesPerS;
  setTimeout(() => postMessage(null), Math.ceil(periodMs - (performance.now() % periodMs)));
});
