/** The state of one ring of a live sale: its latest lot, its queue and its notices. The sale's subscription keeps it current. */
/**
 * @import { LotPage, Money, QueuedLot, RingNotices, RingStatus } from "../../../../client/npm/calls.js"
 * @import { Step } from "../livesale.js"
 * @typedef {object} RingListener
 * @property {() => void} onChange
 * @property {(step: Step) => void} [onStep] receives the steps of this ring's lots, before `onChange`
 */
import { t } from "../../common/language.js";
import { LiveSale } from "../livesale.js";
import { isCalled } from "../lots.js";
import { at, codeOf, failureText, grid, idInAddress, say, sayForNow } from "../../common/page.js";
import { asked } from "../../common/paging.js";
import { rereading } from "../../common/rereading.js";
import { staffCall } from "../office/staffcall.js";

/** A step reaches all watchers at once, so the queries that can wait are spread over this time. */
const SPREAD_MS = 3_000;
const RETRY_MS = 3_000;
/** The steps after which the order of the waiting lots cannot be worked out locally. */
const REORDERING = ["skipped", "reopened", "added", "changed", "withdrawn", "held_back", "released"];

export class Ring {
  /** @param {RingListener} listener */
  constructor(listener) {
    this.listener = listener;
    this.number = /^[1-9]$/.test(asked("ring")) ? Number(asked("ring")) : 1;
    this.sale = new LiveSale(idInAddress(), (error) => this.sayFailure(error));
    /** The number of the lot that was opened last, or 0. */
    this.lot = 0;
    /** A step at which that lot was the latest. Older replies are ignored. */
    this.lotStep = 0;
    /** @type {RingNotices} */
    this.notices = {};
    this.noticeChanges = 0;
    /** @type {Pick<RingStatus, "next" | "waiting" | "pace_ms">} */
    this.queue = { next: [], waiting: 0 };
    /** For staff: when the sale ends by itself. @type {Pick<RingStatus, "sale_ends_at" | "kept_open_until">} */
    this.ending = {};
    /** For staff: the increment that a clerk has set for the current lot. @type {Money | undefined} */
    this.increment = undefined;
    /** The visitor's waiting lots. @type {QueuedLot[]} */
    this.own = [];
    /** The numbers of the sale's rings. @type {number[]} */
    this.all = [];
    this.isStaff = false;
    /** Whether the ring was read since the subscription last missed steps. */
    this.isRead = false;
    /** Null while the lot is being read. @type {Map<number, LotPage | null>} */
    this.pages = new Map();
    this.spreadTimer = 0;
    this.read = rereading(() => this.readNow(), (error) => this.retry(error));
  }

  start() {
    this.sale.hearers.add({
      onUnknown: () => {
        this.isRead = false;
        this.pages.clear();
        void this.read();
      },
      onStep: (step) => this.takeStep(step),
      onNotices: (ring, notices) => {
        if (ring === this.number) {
          this.notices = notices;
          this.noticeChanges += 1;
          this.listener.onChange();
        }
      },
      onChange: () => this.listener.onChange(),
    });
    this.subscription = this.sale.watch((error) => this.sayFailure(error));
    grid.on("subscriptions", () => this.listener.onChange());
  }

  /** The state of the lot that was opened last. It may be closed or skipped by now. */
  get currentLot() {
    const now = this.sale.nows.get(this.lot);
    return now?.live?.ring === this.number ? now : undefined;
  }

  /** The same, unless the lot has returned to the waiting lots. */
  get shown() {
    return this.currentLot?.live?.phase === "waiting" ? undefined : this.currentLot;
  }

  get isCalled() {
    return this.currentLot !== undefined && isCalled(this.currentLot);
  }

  get isCurrent() {
    return this.isRead && Boolean(this.subscription?.isLive) && this.sale.heardAfter !== null;
  }

  /** A lot's catalogue entry. If it is not known yet, it is read, and `onChange` follows. @param {number} lot */
  about(lot) {
    if (!this.pages.has(lot)) {
      this.pages.set(lot, null);
      this.readLot(lot).catch(() => setTimeout(() => this.pages.delete(lot) && this.sale.changed(), RETRY_MS));
    }
    return this.pages.get(lot)?.about;
  }

  /** @param {number} lot */
  async readLot(lot) {
    const page = await staffCall("lot", { sale_id: this.sale.id, lot });
    this.pages.set(lot, page);
    this.sale.take(page.now);
    return page;
  }

  async readNow() {
    const changes = this.noticeChanges;
    const { rings, is_staff: isStaff = false, own = [] } = await staffCall("rings", { sale_id: this.sale.id });
    const status = rings.find(({ ring }) => ring === this.number);
    Object.assign(this, { isStaff, isRead: true, all: rings.map(({ ring }) => ring), own: own.filter(({ ring }) => ring === this.number) });
    say(at("problem"), "info", status ? "" : t("This sale has no live lots in this ring."));
    if (status) {
      this.notices = changes === this.noticeChanges ? status.notices : this.notices;
      // A lot was opened while the reply was on its way, so the queue in it is out of date.
      this.takeStatus(status) || this.readSoon();
    }
    at("main").ariaBusy = "false";
    this.listener.onChange();
  }

  /** Returns false if a later lot is known already. @param {RingStatus} status */
  takeStatus({ now, step, next, waiting, pace_ms, increment, sale_ends_at, kept_open_until }) {
    if (now && step < this.lotStep) {
      return false;
    }
    Object.assign(this, { queue: { next, waiting, pace_ms }, increment, ending: { sale_ends_at, kept_open_until } });
    if (now) {
      Object.assign(this, { lot: now.lot, lotStep: step });
      this.sale.take(now);
    }
    return true;
  }

  readSoon() {
    this.spreadTimer ||= setTimeout(() => {
      this.spreadTimer = 0;
      void this.read();
    }, this.isStaff ? 0 : Math.random() * SPREAD_MS);
  }

  /** @param {Step} step */
  takeStep(step) {
    const { event, now } = step;
    if (event === "changed") {
      this.pages.delete(now.lot);
    }
    if (now.live && this.isRead && !this.all.includes(now.live.ring)) {
      this.readSoon();
    }
    if (now.live?.ring !== this.number) {
      return;
    }
    if ((event === "called" || event === "reopened") && now.step > this.lotStep) {
      Object.assign(this, { lot: now.lot, lotStep: now.step });
      event === "called" && this.advanceQueue();
    }
    if (REORDERING.includes(event) && (this.isStaff || this.sale.ownLots.size > 0)) {
      this.readSoon();
    }
    if (this.isStaff && now.step > this.lotStep && ["ask_changed", "undone", "ended"].includes(event)) {
      this.readSoon();
    }
    this.listener.onStep?.(step);
    this.listener.onChange();
  }

  /** Counts the queue down by the lot that was just opened. Only a visitor who needs the queue reads it again. */
  advanceQueue() {
    const { lot, queue } = this;
    const isInOrder = queue.next[0] === lot;
    this.queue = { ...queue, next: queue.next.filter((one) => one !== lot), waiting: Math.max(0, queue.waiting - 1) };
    this.own = this.own.filter((one) => one.lot !== lot).map((one) => ({ ...one, ahead: Math.max(0, one.ahead - 1) }));
    if (this.isStaff || (this.own.length > 0 && (!isInOrder || queue.pace_ms === undefined))) {
      this.readSoon();
    }
    // With the next entry at hand, its title appears with its first step.
    setTimeout(() => {
      const next = this.pages.get(lot)?.next;
      next && this.about(next);
    }, SPREAD_MS * (1 + Math.random()));
  }

  /** @param {unknown} error */
  retry(error) {
    this.sayFailure(error);
    setTimeout(() => this.readSoon(), RETRY_MS);
  }

  /** @param {unknown} error */
  sayFailure(error) {
    at("main").ariaBusy = "false";
    if (!this.sale.head) {
      say(at("problem"), "error", ["not_found", "bad_request"].includes(codeOf(error)) ? t("This auction was not found.") : failureText(error));
    } else if (grid.isLive) {
      // A lost connection is reported by the connection banner instead.
      sayForNow(at("problem"), "error", failureText(error));
    }
  }
}
