/** The live table of a sale's lots, and the staff's actions on a lot. */
/**
 * @import { LotAct, LotPage, SoldLot } from "../../../../client/npm/calls.js"
 * @import { Column } from "./listing.js"
 * @import { Office } from "./office.js"
 */
import { lotAddress } from "../addresses.js";
import { moneyField, wholeField } from "../../common/fields.js";
import { PADDLE_NUMBER_MAX } from "./floorbidder.js";
import { t } from "../../common/language.js";
import { aside, Listing } from "./listing.js";
import { askLot } from "./lotform.js";
import { badgeOf, isUnfinished, stateBadge } from "../lots.js";
import { show as money, sum } from "../../common/money.js";
import { send } from "./officecalls.js";
import { askBuyer, askSale, askWrittenBid, lotName as nameOf } from "./officeresults.js";
import { ask } from "../../common/ownpage.js";
import { codeOf, grid, make } from "../../common/page.js";
import { askFirst } from "../../common/question.js";
import { clockTime, day } from "../../common/times.js";

/** @type {Record<LotAct, {verb: string, text: string}>} */
const ACTS = {
  hold_back: { verb: t("Suspend bidding"), text: t("The lot keeps its bids, takes no new ones and does not close. Unless you resume bidding, it is withdrawn a week after its closing time.") },
  release: { verb: t("Resume bidding"), text: t("The lot closes at its planned time, or after the last lot if that time has passed.") },
  withdraw: { verb: t("Withdraw lot"), text: t("The lot is not sold, and its bids are void. This cannot be undone.") },
};

/** @param {SoldLot} row */
const paidSettlement = ({ settlement }) => (settlement && !settlement.is_reversed ? settlement : undefined);

/** @param {SoldLot} row @param {boolean} isDraft */
function statusOf(row, isDraft) {
  const { now } = row.lot;
  if (paidSettlement(row)) {
    return badgeOf(["good", t("Paid")]);
  }
  if (now.state === "open") {
    return isDraft ? null : now.price && now.reserve_met === false ? badgeOf(["bad", t("Reserve not met")]) : stateBadge(now);
  }
  return stateBadge(now);
}

/** @param {Office} office @returns {Column<SoldLot>[]} */
function columnsOf(office) {
  const { stage } = office.sale();
  const [isDraft, today] = [stage === "draft", day(grid.serverNow())];
  /** @type {(Column<SoldLot> | false)[]} */
  const columns = [
    { name: t("Lot"), cell: ({ lot }) => [make("a", { href: lotAddress(office.saleId, lot.now.lot) }, make("b", {}, lot.label), " ", make("bdi", {}, lot.title))] },
    office.isStaff() && { name: t("Seller"), cell: (row) => [make("bdi", {}, office.sellerOf(row))] },
    { name: t("Status"), cell: (row) => [statusOf(row, isDraft)] },
    { name: t("Starting bid"), isNumber: true, cell: ({ lot }) => [money(lot.start)] },
    { name: t("Reserve"), isNumber: true, cell: ({ reserve }) => [reserve && money(reserve)] },
    !isDraft && { name: t("Bids"), isNumber: true, cell: ({ lot }) => [lot.now.bids > 0 && String(lot.now.bids)] },
    !isDraft && { name: t("Highest bid"), isNumber: true, cell: ({ lot: { now } }) => [now.price && make("b", {}, money(now.price))] },
    !isDraft && { name: t("Paddle"), isNumber: true, cell: ({ lot: { now } }) => [now.leader !== undefined && String(now.leader)] },
    (isDraft || stage === "open") && {
      name: t("Closing time"),
      isNumber: true,
      cell: ({ lot: { now } }) => (now.state === "open" ? [day(now.ends_at) === today ? "" : `${day(now.ends_at)} `, clockTime(now.ends_at)] : []),
    },
    !isDraft && stage !== "open" && {
      name: t("Commission with tax"),
      isNumber: true,
      cell: (row) => {
        const settlement = paidSettlement(row);
        return [settlement && money(sum([settlement.commission, settlement.commission_tax]) ?? settlement.commission)];
      },
    },
    !isDraft && stage !== "open" && {
      name: t("Proceeds"),
      isNumber: true,
      cell: ({ settlement }) => [settlement && (settlement.is_reversed ? aside(t("Reversed")) : money(settlement.proceeds))],
    },
  ];
  return columns.flatMap((column) => (column ? [column] : []));
}

/** @param {Office} office @param {SoldLot} row */
function askRemoveBid({ saleId }, row) {
  const { lot, leader } = row.lot.now;
  const paddle = wholeField("paddle", t("Paddle"), leader ?? undefined, [1, PADDLE_NUMBER_MAX]);
  const deed = async () => {
    await send("/v1/saleroom/withdraw-bid", { sale_id: saleId, lot, paddle: paddle.needed() }).catch((error) => {
      throw codeOf(error) === "not_found" ? paddle.refuse(t("This paddle has no bid on the lot.")) : error;
    });
  };
  const all = t("All bids of this paddle on the lot are removed, and the price may fall. The bidder gets no negative mark. This cannot be undone.");
  const text = row.lot.now.live ? t("This paddle's latest bid is removed. Its earlier bids stay valid.") : all;
  return askFirst({ title: nameOf(row), text, parts: [paddle.element], yes: t("Remove a bid"), deed });
}

/** @param {Office} office @param {SoldLot} row */
function askOffer({ saleId, unit }, row) {
  const price = moneyField("price", t("Hammer price"), undefined, unit, { hint: t("Leave empty to offer the lot at the bidder's own bid.") });
  return askFirst({
    title: nameOf(row),
    text: t("The lot did not reach its reserve. Agree the price with the seller first: if the bidder accepts, the lot is sold and invoiced."),
    parts: [price.element],
    yes: t("Offer to the highest bidder"),
    deed: async () => send("/v1/saleroom/offer-lot", { sale_id: saleId, lot: row.lot.now.lot, price: price.read() }),
  });
}

/** @param {Office} office */
export function lotListing(office) {
  const { saleId: sale_id } = office;

  /** @param {SoldLot} row @param {LotAct} act @returns {[string, () => void]} */
  function running(row, act) {
    const { verb, text } = ACTS[act];
    const deed = () => send("/v1/saleroom/run-lot", { sale_id, lot: row.lot.now.lot, act });
    return [verb, () => office.run(() => askFirst({ title: nameOf(row), text, yes: verb, deed }))];
  }

  /** @param {SoldLot} row */
  async function edit(row) {
    /** @type {LotPage} */
    const known = await ask("/v1/saleroom/lot", { sale_id, lot: row.lot.now.lot });
    return askLot(office, known);
  }

  /** @param {SoldLot} row @returns {import("./listing.js").Action[]} */
  function actionsOf(row) {
    const [{ now }, { stage }] = [row.lot, office.sale()];
    const isRunning = stage === "draft" || stage === "open";
    if (!office.isStaff()) {
      return [];
    }
    return [
      [isRunning ? t("Edit") : t("Change the seller"), () => office.run(() => edit(row))],
      stage === "open" && now.state === "open" && [t("Enter a written bid"), () => office.run(() => askWrittenBid(office, row))],
      now.state === "sold" && [t("Change the buyer"), () => office.run(() => askBuyer(office, row))],
      stage !== "draft" && !isUnfinished(now) && now.state !== "sold" && [t("Sell to a bidder"), () => office.run(() => askSale(office, row))],
      isRunning && now.state === "open" && running(row, "hold_back"),
      isRunning && now.state === "held_back" && running(row, "release"),
      isUnfinished(now) && now.leader !== undefined && [t("Remove a bid"), () => office.run(() => askRemoveBid(office, row))],
      now.state === "passed" && Boolean(now.price) && [t("Offer to the highest bidder"), () => office.run(() => askOffer(office, row))],
      isRunning && (isUnfinished(now) || now.state === "sold") && running(row, "withdraw"),
    ];
  }

  const isLive = (/** @type {SoldLot} */ { lot }) => lot.now.state === "open" && office.sale().stage === "open";
  return new Listing({
    id: "office-lots",
    none: t("No lots yet. Import a spreadsheet, or add lots one by one."),
    columns: () => columnsOf(office),
    keyOf: (/** @type {SoldLot} */ row) => row.lot.now.lot,
    nameOf,
    wordsOf: (row) => [row.lot.label, row.lot.title, row.consignor, office.isStaff() ? office.sellerOf(row) : ""],
    actionsOf,
    filters: [
      [t("Closing next"), isLive, (one, other) => Date.parse(one.lot.now.ends_at) - Date.parse(other.lot.now.ends_at)],
      [t("No bids"), (row) => isLive(row) && !row.lot.now.price],
      [t("Reserve not met"), ({ lot: { now } }) => Boolean(now.price) && now.reserve_met === false && (isUnfinished(now) || now.state === "passed")],
      [t("Selling now"), (row) => isLive(row) && Boolean(row.lot.now.price) && row.lot.now.reserve_met !== false],
      [t("Suspended"), ({ lot }) => lot.now.state === "held_back"],
      [t("Sold"), ({ lot }) => lot.now.state === "sold"],
      [t("Awaiting payment"), (row) => row.lot.now.state === "sold" && !paidSettlement(row)],
      [t("Unsold"), ({ lot }) => lot.now.state === "passed" || lot.now.state === "unpaid"],
      [t("Withdrawn"), ({ lot }) => lot.now.state === "withdrawn"],
    ],
  });
}
