/** Says in one sentence whether the visitor's bids were counted: on a lot's page, and for all closed lots of a sale. */
/**
 * @import { LotNow } from "../../../client/npm/calls.js"
 * @import { LiveSale } from "./livesale.js"
 * @import { Receipt } from "./receipts.js"
 * @import { Verdict } from "./seals.js"
 * @typedef {{receipt: Receipt, verdict: Verdict | "broken_seal"}} Finding
 */
import { lotAddress } from "./addresses.js";
import { t } from "../common/language.js";
import { write } from "../common/livetext.js";
import { isUnfinished } from "./lots.js";
import { show as money } from "../common/money.js";
import { at, grid, make, say, show } from "../common/page.js";
import { fetchReceipts, keptReceipts, markCounted, saveNotes } from "./receipts.js";
import { rereading } from "../common/rereading.js";
import { readSeal, verdictOf } from "./seals.js";
import { when } from "../common/times.js";

const PAUSE_MS = 500;
const RETRY_MS = 5_000;
/** A sentence names so many bids, and counts the rest. */
const NAMED_MAX = 3;

/** `findings` has the bids that were not counted, or is null if the lot has no seal now. @param {string} saleId @param {number} lot @param {Receipt[]} receipts */
async function check(saleId, lot, receipts) {
  const { seal, note, commitments, isWhole } = await readSeal(saleId, lot);
  if (!seal) {
    return { findings: null, note };
  }
  /** @type {Finding[]} */
  const all = receipts.map((receipt) => ({ receipt, verdict: isWhole ? verdictOf(receipt, seal, commitments) : "broken_seal" }));
  return { findings: all.filter(({ verdict }) => verdict !== "included"), note };
}

/** @param {Finding} finding */
function findingText({ receipt, verdict }) {
  const values = { money: money(receipt.amount), time: when(receipt.at) };
  return {
    included: "",
    missing: t("Your bid of {money} from {time} was not counted.", values),
    lost_in_restore: t("Your bid of {money} from {time} was not counted, because it was lost when the system was restored after a failure.", values),
    after_seal: t("Your bid of {money} from {time} is newer than the sealed result, which therefore does not count it.", values),
    broken_seal: t("Your bids cannot be checked, because the list of bids does not match the result's seal."),
  }[verdict];
}

/** @param {Finding[]} findings */
function findingsText(findings) {
  const texts = [...new Set(findings.map(findingText))];
  const more = texts.length > NAMED_MAX ? t("Further bids that were not counted: {number}.", { number: texts.length - NAMED_MAX }) : "";
  return [...texts.slice(0, NAMED_MAX), more].join(" ").trim();
}

/** Compares texts, because a receipt has another signature after a change of the key. @param {Receipt[]} receipts @param {Receipt[]} others */
function without(receipts, others) {
  const texts = new Set(others.map(({ text }) => text));
  return receipts.filter(({ text }) => !texts.has(text));
}

/**
 * The warning for an open lot if the grid lacks the visitor's latest bid, or else "". An earlier lost bid has been replaced.
 * @param {Receipt[]} kept this device's receipts @param {Receipt[]} fetched the grid's
 */
function lostText(kept, fetched) {
  const lost = without(kept, fetched).at(-1);
  if (!lost || [...kept, ...fetched].some((receipt) => receipt.at > lost.at)) {
    return "";
  }
  return t("The auction house no longer has your bid of {money} from {time}. Bid again if you want this lot.", { money: money(lost.amount), time: when(lost.at) });
}

/** Runs a check whenever its subject has changed, and again after a failure. @param {() => Promise<void>} run @param {() => void} onFailed */
function checking(run, onFailed) {
  let subject = "";
  const start = rereading(run, () => {
    onFailed();
    setTimeout(start, RETRY_MS);
  }, PAUSE_MS);
  return (/** @type {unknown} */ wanted) => {
    if (JSON.stringify(wanted) !== subject) {
      subject = JSON.stringify(wanted);
      void start();
    }
  };
}

/** The card "Your receipts" of a lot's page. */
export class LotReceipts {
  /** @param {LiveSale} sale */
  constructor(sale) {
    this.sale = sale;
    this.lot = { number: 0, label: "", isOver: false };
    /** The signed seal, once it is checked. @type {string | undefined} */
    this.sealNote = undefined;
    this.checkIfNew = checking(() => this.check(), () => this.lot.isOver && this.say("info", t("Your bids cannot be checked just now. This page will try again.")));
    at("receipts-save").addEventListener("click", () => void this.save().catch(sale.onError));
  }

  /** @param {string} label @param {LotNow} now */
  show(label, now) {
    const { sale } = this;
    const isOver = !isUnfinished(now);
    if (now.lot !== this.lot.number || isOver !== this.lot.isOver) {
      show(at("receipts-part"), false);
      this.say("info", "");
      this.sealNote = undefined;
    }
    this.lot = { number: now.lot, label, isOver };
    this.checkIfNew([now.lot, isOver && now.step, sale.paddle, sale.ownLots.get(now.lot)?.maximum]);
  }

  /** @param {"error" | "good" | "info"} kind @param {string} text */
  say(kind, text) {
    say(at("receipts-said"), kind, text);
  }

  /** @param {number} lot */
  async kept(lot) {
    return (await keptReceipts(this.sale.id)).filter((receipt) => receipt.lot === lot);
  }

  /** @param {number} lot */
  async receipts(lot) {
    const { sale } = this;
    const kept = await this.kept(lot);
    const fetched = sale.paddle === undefined ? [] : await fetchReceipts(sale.id, lot);
    return { all: [...kept, ...without(fetched, kept)], keptCount: kept.length, lost: sale.paddle === undefined ? "" : lostText(kept, fetched) };
  }

  async check() {
    const { sale, lot: { number, isOver } } = this;
    const isStillShown = () => this.lot.number === number && this.lot.isOver === isOver;
    if (!sale.head?.has_receipts) {
      show(at("receipts-part"), isOver && Boolean(sale.ownLots.get(number)?.maximum));
      show(at("receipts-more"), false);
      return this.say("info", t("This lot has no seal, because its sale began before there were receipts."));
    }
    const { all, keptCount, lost } = await this.receipts(number);
    if (!isStillShown()) {
      return;
    }
    show(at("receipts-part"), all.length > 0);
    const elsewhere = isOver && keptCount < all.length ? t("Some of your bids were not placed on this device, so their receipts came from the auction house just now.") : "";
    write(at("receipts-hint"), isOver ? elsewhere : t("Each of your bids has a signed receipt. After the hammer, this page checks that all were counted."));
    if (!isOver) {
      this.say("error", lost);
    }
    const { findings, note } = isOver && all.length > 0 ? await check(sale.id, number, all) : {};
    if (findings && isStillShown()) {
      this.sealNote = note;
      const advice = t("Download your receipts, and send them to the auction house.");
      findings.length === 0 ? this.say("good", t("All your bids on this lot were counted.")) : this.say("error", `${findingsText(findings)} ${advice}`);
    }
  }

  async save() {
    const { lot, sealNote } = this;
    // The device's own receipts matter most when the grid does not answer.
    const onlyKept = async (/** @type {unknown} */ error) => {
      this.sale.onError(error);
      return { all: await this.kept(lot.number) };
    };
    const { all } = await this.receipts(lot.number).catch(onlyKept);
    all.length > 0 && saveNotes([...all.map(({ note }) => note), ...(sealNote ? [sealNote] : [])], lot.label);
  }
}

/** Checks this device's receipts for all closed lots of a sale. */
export class SaleReceipts {
  /** @param {LiveSale} sale @param {HTMLElement} element shows the sentence */
  constructor(sale, element) {
    this.sale = sale;
    this.element = element;
    this.checkIfNew = checking(() => this.check(), () => say(element, "info", t("Your bids cannot be checked just now. This page will try again.")));
  }

  show() {
    const { sale } = this;
    const closed = [...sale.ownLots.keys()].flatMap((lot) => sale.nows.get(lot) ?? []).filter((now) => !isUnfinished(now));
    sale.head?.has_receipts && this.checkIfNew([sale.paddle, sale.head.stage, closed.map(({ step }) => step)]);
  }

  async check() {
    const { sale, element } = this;
    /** @type {(string | Node)[]} */
    const problems = [];
    let counted = 0;
    const kept = await keptReceipts(sale.id);
    for (const lot of new Set(kept.map((receipt) => receipt.lot))) {
      const [now, receipts] = [sale.nows.get(lot), kept.filter((receipt) => receipt.lot === lot)];
      const isOpen = now !== undefined && isUnfinished(now);
      // After a restore, another result can have the same step.
      const result = `${now?.step} ${now?.ends_at}`;
      const findings = isOpen ? null : receipts.every(({ countedIn }) => countedIn === result) ? [] : (await check(sale.id, lot, receipts)).findings;
      // Saves a request for each lot on which the latest bid is the visitor's maximum.
      const isMaximum = sale.ownLots.get(lot)?.maximum?.amount === receipts.at(-1)?.amount.amount;
      const lost = isOpen && sale.paddle !== undefined && !isMaximum ? lostText(receipts, await fetchReceipts(sale.id, lot)) : "";
      if (findings?.length === 0) {
        counted += 1;
        now && markCounted(receipts, result);
      } else if (findings || lost) {
        const label = sale.ownLots.get(lot)?.lot.label ?? (await grid.call("lot", { sale_id: sale.id, lot })).about.label;
        const link = make("a", { href: lotAddress(sale.id, lot) }, t("Lot {label}", { label }));
        problems.push(link, `: ${findings ? findingsText(findings) : lost}`, make("br", {}));
      }
    }
    say(element, problems.length > 0 ? "error" : "good", counted > 0 ? t("On the closed lots, all your bids from this device were counted.") : "");
    if (problems.length > 0) {
      element.replaceChildren(...problems);
      show(element, true);
    }
  }
}
