/** How long the client takes an old price for a live one: with made-up clocks and a made-up line, so that nobody waits. */
async () => {
  const { Spacegrid } = await import("/web/spacegrid.js");
  const real = [performance.now, Date.now, globalThis.setInterval];
  let [elapsedMs, clockMs, serverMs] = [1_000, 1_800_000_000_000, 1_800_000_010_000];
  let beat = null;
  performance.now = () => elapsedMs;
  Date.now = () => clockMs;
  globalThis.setInterval = (callback, ms) => {
    beat = { callback, ms };
    return 1;
  };
  const pass = (ms) => {
    elapsedMs += ms;
    clockMs += ms;
    serverMs += ms;
  };
  /** Until the client says something else, at most two minutes. */
  const passUntil = (look) => {
    let passedMs = 0;
    while (!look() && passedMs < 120_000) {
      pass(beat.ms);
      passedMs += beat.ms;
      beat.callback();
    }
    return passedMs;
  };

  class Line extends EventTarget {
    constructor() {
      super();
      this.isDead = false;
      this.asked = 0;
      Line.last = this;
    }
    send(text) {
      const { type, id } = JSON.parse(text);
      this.asked += type === "ping" ? 1 : 0;
      if (type === "ping" && !this.isDead) {
        const answer = JSON.stringify({ type: "reply", id, data: { timestamp: serverMs } });
        this.dispatchEvent(new MessageEvent("message", { data: answer }));
      }
    }
    close() {}
  }
  const open = async () => {
    const grid = new Spacegrid({ WebSocket: Line, identity: { query: async () => ({}) } });
    const opened = grid.connect();
    await new Promise((done) => setTimeout(done));
    Line.last.dispatchEvent(new Event("open"));
    await opened;
    return grid;
  };
  try {
    const grid = await open();
    const quietMs = passUntil(() => !grid.isLive);
    const wrongMs = () => Math.abs(Math.round(grid.serverNow() - serverMs));
    clockMs += 10_000;
    const wrongAfterCorrectionMs = wrongMs();
    beat.callback();
    const isLiveAfterCorrection = grid.isLive;
    Line.last.isDead = true;
    const noticedMs = passUntil(() => !grid.isLive);
    const cutMs = passUntil(() => grid.status !== "open");

    const urgent = await open();
    urgent.isUrgent = true;
    Line.last.isDead = true;
    const noticedUrgentlyMs = passUntil(() => !urgent.isLive);

    const asleep = await open();
    Line.last.isDead = true;
    clockMs += 600_000;
    serverMs += 600_000;
    const wrongAfterSleepMs = Math.abs(Math.round(asleep.serverNow() - serverMs));
    const noticedAwakeMs = passUntil(() => !asleep.isLive);

    const seen = await open();
    const askedBefore = Line.last.asked;
    Line.last.isDead = true;
    document.dispatchEvent(new Event("visibilitychange"));
    const answer = {
      quietMs, wrongAfterCorrectionMs, isLiveAfterCorrection, noticedMs, cutMs, noticedUrgentlyMs, wrongAfterSleepMs, noticedAwakeMs,
      isAskedWhenSeen: Line.last.asked - askedBefore, isLiveWhenSeen: seen.isLive,
    };
    [grid, urgent, asleep, seen].forEach((client) => client.close());
    return answer;
  } finally {
    [performance.now, Date.now, globalThis.setInterval] = real;
  }
}
