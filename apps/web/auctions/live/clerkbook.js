/** The console's copy of the catalogue and of the bidders' names, so that a key press needs no query. */
/**
 * @import { LotLine, PaddleLine } from "../../../../client/npm/calls.js"
 * @import { Ring } from "./ring.js"
 */
import { t } from "../../common/language.js";
import { lotsLabelled } from "./lotlabels.js";
import { grid, Said } from "../../common/page.js";
import { rereading } from "../../common/rereading.js";
import { staffCall } from "../office/staffcall.js";

const CATALOGUE_PAGE_MAX = 500;
const CATALOGUE_PAUSE_MS = 2_000;
/** A paddle that was not found is looked up again after this time, because the desk may have registered it. */
const UNKNOWN_MS = 3_000;

export class ClerkBook {
  /** @param {Ring} ring */
  constructor(ring) {
    this.ring = ring;
    /** The live lots of all rings. @type {LotLine[]} */
    this.lines = [];
    /** @type {Map<number, PaddleLine>} */
    this.paddles = new Map();
    /** The paddles that were looked up lately. @type {Set<number>} */
    this.sought = new Set();
    // A lookup reads again if it misses, and then reports the error.
    this.read = rereading(() => this.readCatalogue(), () => {}, CATALOGUE_PAUSE_MS);
    ring.sale.hearers.add({ onUnknown: () => void this.read(), onStep: ({ event }) => (event === "added" || event === "changed") && void this.read() });
  }

  async readCatalogue() {
    const { sale } = this.ring;
    /** @type {LotLine[]} */
    const lines = [];
    for (let isWhole = false; !isWhole; ) {
      const { lots, total } = await grid.call("catalogue", { sale_id: sale.id, skip: lines.length, limit: CATALOGUE_PAGE_MAX });
      isWhole = lines.push(...lots) >= total || lots.length === 0;
    }
    this.lines = lines.filter(({ now }) => now.live);
    sale.changed();
  }

  /** The lot's number in the sale. @param {string} label the number that the catalogue prints */
  async findLot(label) {
    lotsLabelled(this.lines, label).length > 0 || (await this.readCatalogue());
    const found = lotsLabelled(this.lines, label);
    if (found.length !== 1) {
      throw new Said(found.length === 0 ? t("No lot has this number.") : t("Several lots have such a number. Type it exactly as in the catalogue."));
    }
    return found[0].now.lot;
  }

  /** The ring's closed lots, the latest first. */
  get results() {
    const { sale, number } = this.ring;
    const lines = this.lines.map((line) => ({ ...line, now: sale.latest(line.now) }));
    const closed = lines.filter(({ now }) => now.live?.ring === number && now.live.phase === "closed");
    return closed.sort((one, other) => other.now.step - one.now.step);
  }

  /** One query also brings the 499 paddles after this one. @param {number} number */
  async findPaddle(number) {
    if (!this.paddles.has(number) && number > 0) {
      const { paddles } = await staffCall("sale_paddles", { sale_id: this.ring.sale.id, after: number - 1 });
      paddles.forEach((line) => this.paddles.set(line.paddle.paddle, line));
    }
    return this.paddles.get(number);
  }

  /** The holder's name, or the empty text. If the paddle is not known yet, it is read, and the ring's `onChange` follows. @param {number | undefined} number */
  nameOf(number) {
    if (number === undefined) {
      return "";
    }
    if (!this.paddles.has(number) && !this.sought.has(number) && this.ring.isStaff) {
      this.sought.add(number);
      // Without the name, the page still shows the number.
      void this.findPaddle(number).then((line) => line && this.ring.sale.changed(), () => {});
      setTimeout(() => this.sought.delete(number), UNKNOWN_MS);
    }
    return this.paddles.get(number)?.billing?.name ?? "";
  }

  /** "Paddle 7 · Ann Lee" @param {number} number */
  describe(number) {
    return [t("Paddle {number}", { number }), this.nameOf(number)].filter(Boolean).join(" · ");
  }
}
