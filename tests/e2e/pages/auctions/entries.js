/** The console's modules that need no browser, with a simulated clock, network and ring. Throws at the first wrong result. */
async (assert, { EntryQueue, isImplausible, REACTION_MS, WAITING_MAX }, { beginsLabel, lotsLabelled }, { readPlaylist }) => {
  const ACTIONS = { n: "open", j: "open", r: "reopen", b: "floor_bid", f: "floor_bid", w: "fair_warning", s: "sell" };
  const UNKNOWN_PADDLE = "99";

  /** A ring behind a network, which delays each action and each reply. */
  function saleroom(delayOf) {
    const ring = { step: 0, lot: 0, isOpen: false, bids: [], sold: [] };
    const entries = new Set();
    let [nowMs, reply] = [0, null];
    const apply = ({ action, text }, step) => {
      if (step !== ring.step || ring.isOpen === (action === "open") || text === UNKNOWN_PADDLE) {
        throw new Error("rejected");
      }
      Object.assign(ring, { step: step + 1, isOpen: action !== "sell", lot: action === "open" ? Number(text) || ring.lot + 1 : ring.lot });
      action === "floor_bid" && ring.bids.push([ring.lot, text]);
      action === "sell" && ring.sold.push([ring.lot, text]);
      return { step: ring.step, isOutbid: text === "666" };
    };
    const travel = () => new Promise((arrive) => (reply = { atMs: nowMs + delayOf(), arrive }));
    const queue = new EntryQueue({
      nowMs: () => nowMs,
      step: () => ring.step,
      doubt: async ({ text }) => (text === "5000" ? "implausible" : ""),
      send: (entry, step) => travel().then(() => apply(entry, step)).finally(travel),
      onChange: (entry) => entries.add(entry),
    });
    const settle = async () => {
      for (let turn = 0; turn < 20; turn += 1) {
        await null;
      }
    };
    const pass = async (ms) => {
      const endMs = nowMs + ms;
      for (await settle(); reply && reply.atMs <= endMs; await settle()) {
        const { atMs, arrive } = reply;
        [nowMs, reply] = [atMs, null];
        arrive();
      }
      nowMs = endMs;
    };
    const type = async (words, pauseMs = 50) => {
      for (const word of words.split(" ")) {
        queue.add({ action: ACTIONS[word.at(-1)], key: word.at(-1), text: word.slice(0, -1) });
        await pass(pauseMs);
      }
    };
    const bidOnline = () => {
      ring.step += 1;
      queue.overtake();
    };
    const outcomes = () => [...entries].map(({ state, reason }) => reason ?? state).join(" ");
    return { ring, queue, entries, pass, type, bidOnline, outcomes };
  }

  /** Each part is typed, or else it is a function of the room. The network then comes to rest. */
  async function check(outcomes, ...parts) {
    const room = saleroom(() => 150);
    for (const part of parts) {
      await (typeof part === "string" ? room.type(part) : part(room));
    }
    await room.pass(1e6);
    assert.equal(room.outcomes(), outcomes, parts.join());
    return room.ring;
  }
  const wait = (room) => room.pass(2_000);
  const online = (room) => room.bidOnline();
  assert.deepEqual((await check("done done done done done", "n 150b w 7s n")).bids, [[1, "150"]]);
  await check("done done double", "n f f");
  await check("done done rejected dropped halted", "n 150b 99s n", wait, "200b");
  await check("done rejected dropped done", "n 99s n", wait, (room) => room.queue.resume(), "7s");
  await check("done rejected after_failure", "n", wait, "99b", (room) => room.pass(400), "7s");
  await check("done rejected done", "n", wait, "99b", wait, "7s");
  await check("rejected halted done done", "99j", wait, "n", wait, "5j 7s");
  await check("done rejected dropped", "n", wait, "w 7s", online);
  await check("done done rejected", "n", wait, "w 7s", (room) => room.pass(100), online);
  await check("done overtaken done", "n", wait, online, "7s", wait, "7s");
  await check("done done dropped", "n 666b s");
  assert.deepEqual((await check("done done", "n 5000b", wait, "b")).bids, [[1, "5000"]]);
  await check("done done", "n 5000b", wait, "5000b");
  await check("done asking dropped", "n 5000b 7s");
  await check("done asking double", "n", wait, "5000b b");
  await check("done unconfirmed done", "n 5000b", wait, "500b");
  await check("done unconfirmed after_failure", "n 5000b", wait, "7s");
  await check("done overtaken", "n 5000b", wait, online);
  const flood = (room) => room.type(`n${" 150b".repeat(WAITING_MAX + 1)}`, 0);
  await check(`${"done ".repeat(WAITING_MAX)}full halted`, flood);

  // A clerk who never looks up: whatever fails, no entry reaches another lot than it was typed for.
  let [seed, sales, rejections] = [1, 0, 0];
  const random = (below) => (seed = (seed * 48_271) % 2_147_483_647) % below;
  for (let round = 0; round < 300; round += 1) {
    const room = saleroom(() => 1 + random([20, 300, 3_000][round % 3]));
    for (let lot = 1; lot <= 10; lot += 1) {
      for (const word of ["n", `${lot}b`, "w", `${lot}s`]) {
        const slip = word.length > 1 && random(25) === 0 ? `${[UNKNOWN_PADDLE, "5000"][random(2)]}${word.at(-1)}` : word;
        await room.type(slip, random(3 * REACTION_MS));
        random(40) === 0 && room.ring.isOpen && room.bidOnline();
      }
    }
    await room.pass(1e6);
    room.queue.resume();
    const { bids, sold } = room.ring;
    [...bids, ...sold].forEach(([lot, text]) => assert.ok(text === String(lot) || text === "5000", `round ${round}: ${text} reached lot ${lot}`));
    assert.deepEqual([...room.entries].filter(({ state }) => state !== "done" && state !== "rejected"), []);
    sales += sold.length;
    rejections += [...room.entries].filter(({ state }) => state === "rejected").length;
  }
  assert.ok(sales > 500 && rejections > 500, `${sales} sales and ${rejections} rejections`);

  const amounts = [15, 50, 150, 280, 1_500].map((amount) => isImplausible("floor_bid", amount, 140));
  assert.deepEqual(amounts, [true, true, false, false, true]);
  assert.deepEqual([20, 100].map((amount) => isImplausible("set_increment", amount, 140)), [false, true]);

  const lines = ["12", "12A", "1a", "1A", "1.05", "1.5", "N 007", "5-б"].map((label) => ({ label }));
  const found = (text) => lotsLabelled(lines, text).map(({ label }) => label).join();
  assert.deepEqual(["012", "12 a", "1a", "01a", "1.05", "n7", "5-Б", "121"].map(found), ["12", "12A", "1a", "1a,1A", "1.05", "N 007", "5-б", ""]);
  assert.deepEqual(["12a", "12b", "5-"].map((text) => beginsLabel(lines, text)), [true, false, true]);

  const segment = "#EXTINF:8.00000,\nseg.mp4\n";
  const playlist = readPlaylist(`#EXTM3U\n${segment.repeat(3)}#EXT-X-PROGRAM-DATE-TIME:2030-01-01T12:00:24.000Z\n${segment.repeat(2)}`);
  assert.deepEqual(playlist, { startMs: Date.parse("2030-01-01T12:00:16Z"), lowLatencyMs: NaN, isLongEnough: true });
  assert.equal(readPlaylist(`${`#EXT-X-GAP\n${segment}`.repeat(6)}${segment}`).isLongEnough, false);
};
