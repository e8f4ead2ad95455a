/** The elements that only the console and the auctioneer's screen have: the reserve, the alert for online bids, and a late bid. */
/** @import { Step } from "../livesale.js" */
/** @import { Ring } from "./ring.js" */
import { t } from "../../common/language.js";
import { write } from "../../common/livetext.js";
import { estimateOf } from "../lots.js";
import { show as money } from "../../common/money.js";
import { offerToManage } from "../../common/ownpage.js";
import { at, grid, say, show } from "../../common/page.js";
import { RingBoard } from "./ringboard.js";

const FLASH_MS = 900;
const CHIME_S = 0.25;
const CHIME_HZ = 1_175;

/** Whether an online bid took the lead. @param {Step} step */
export const isOnlineLead = ({ event, paddle, now }) => event === "bid" && now.leader === paddle && now.live?.channel === "online";

export class StaffBoard {
  /** @param {Ring} ring */
  constructor(ring) {
    this.ring = ring;
    this.board = new RingBoard(ring);
    /** @type {AudioContext | null} */
    this.audio = null;
    this.lateBid = "";
    grid.isUrgent = true;
    // Browsers play sound only after a key press or a click.
    for (const kind of ["keydown", "click"]) {
      document.addEventListener(kind, () => void (this.audio ??= new AudioContext()).resume());
    }
  }

  async start() {
    const { ring } = this;
    ring.start();
    await ring.read();
    ring.isRead && !ring.isStaff && (await offerToManage());
  }

  /** Flashes the screen and plays a chime. */
  alert() {
    at("ring-flash").animate({ opacity: [0.75, 0] }, FLASH_MS);
    const { audio } = this;
    if (audio) {
      const [tone, volume] = [new OscillatorNode(audio, { frequency: CHIME_HZ }), new GainNode(audio, { gain: 0.4 })];
      volume.gain.setTargetAtTime(0, audio.currentTime, CHIME_S / 3);
      tone.connect(volume).connect(audio.destination);
      tone.start();
      tone.stop(audio.currentTime + CHIME_S);
    }
  }

  /** The text that stays for as long as an online bid leads, and the one for a late bid that waits for a decision. */
  alertLines() {
    const { currentLot: now, isCalled, notices: { late_bid: late } } = this.ring;
    const lines = isCalled && now?.price && now.live?.channel === "online" ? [t("Online bid: {money} from paddle {number}", { money: money(now.price), number: now.leader ?? "" })] : [];
    if (late) {
      const text = t("Late online bid: {money} from paddle {number}, {delay} ms after the hammer.", { money: money(late.amount), number: late.paddle, delay: late.after_ms });
      lines.push(`${t("Lot {label}", { label: this.ring.about(late.lot)?.label ?? "" })} · ${text}`);
    }
    return lines;
  }

  /** Returns the lot's catalogue entry, once it is known. */
  show() {
    const { ring, board } = this;
    const about = board.show();
    board.showAsk();
    if (ring.all.includes(ring.number) && !ring.isStaff) {
      show(at("ring-view"), false);
      say(at("problem"), "error", t("Only the sale's staff can use this page."));
      return undefined;
    }
    const isMet = ring.shown?.reserve_met;
    const reserve = about?.reserve ? `${isMet ? t("Reserve met") : t("Reserve not met")} · ${money(about.reserve)}` : t("No reserve");
    write(at("ring-reserve"), about ? reserve : "");
    at("ring-reserve").classList.toggle("late", isMet === false);
    write(at("ring-estimate"), about ? estimateOf(about) : "");
    write(at("ring-alert"), this.alertLines().join("\n"));
    at("ring-alert").classList.toggle("ring-late", ring.notices.late_bid !== undefined);
    const lateBid = JSON.stringify(ring.notices.late_bid) ?? "";
    lateBid && lateBid !== this.lateBid && this.alert();
    this.lateBid = lateBid;
    return about;
  }
}
