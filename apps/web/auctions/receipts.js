/** The receipts for the visitor's bids. The device keeps them: one that the grid has dropped would be nowhere else. */
/**
 * @import { Money } from "../../../client/npm/calls.js"
 * @typedef {{note: string, text: string, grid: string, sale: string, lot: number, kind: string, amount: Money, step: number, at: string}} Receipt
 * @typedef {{owner: string, note: string, countedIn?: string}} Kept
 */
import { save } from "../common/download.js";
import { ownName } from "../accounts/identity.js";
import { grid } from "../common/page.js";
import { device, store, stored } from "../common/storage.js";

const KEPT_AS = "spacegrid.receipts";
/** About 450 kB. Beyond it, the oldest counted receipt is dropped, or else the oldest. */
const KEPT_MAX = 1_000;

/** For a browser whose storage is off or full. @type {Kept[]} */
let inMemory = [];

/** @returns {Kept[]} */
function allKept() {
  const onDevice = stored(device, KEPT_AS);
  const all = Array.isArray(onDevice) ? onDevice : [];
  const known = new Set(all.map(({ note }) => note));
  return [...all, ...inMemory.filter(({ note }) => !known.has(note))];
}

/** @param {Kept[]} all */
function keepAll(all) {
  inMemory = all;
  store(device, KEPT_AS, all.length > 0 ? all : null);
}

/** @param {string} note @returns {Receipt} */
function parse(note) {
  const text = note.slice(0, note.indexOf("\n\n") + 1);
  const field = (/** @type {string} */ name) => text.match(new RegExp(`^${name} (.*)$`, "m"))?.[1] ?? "";
  const [amount, currency] = field("amount").split(" ");
  return { note, text, grid: field("grid"), sale: field("sale"), lot: Number(field("lot")), kind: field("kind"), amount: { amount, currency }, step: Number(field("step")), at: field("at") };
}

/** Keeps the receipt in a bid's reply, if it has one. @param {{receipt?: string}} reply */
export async function keepReceipt({ receipt: note }) {
  if (note) {
    const owner = await ownName();
    const all = allKept().filter((kept) => kept.note !== note);
    all.length >= KEPT_MAX && all.splice(Math.max(0, all.findIndex(({ countedIn }) => countedIn)), 1);
    keepAll([...all, { owner, note }]);
  }
}

/** The visitor's receipts on this device. @param {string} saleId */
export async function keptReceipts(saleId) {
  const owner = await ownName();
  const own = allKept().filter((kept) => kept.owner === owner && kept.note.includes(`\nsale ${saleId}\n`));
  return own.map(({ note, countedIn }) => ({ ...parse(note), countedIn }));
}

/** Remembers the result that has counted these receipts, so that lists need not check them again. @param {Receipt[]} receipts @param {string} countedIn */
export function markCounted(receipts, countedIn) {
  const notes = new Set(receipts.map(({ note }) => note));
  keepAll(allKept().map((kept) => (notes.has(kept.note) ? { ...kept, countedIn } : kept)));
}

export async function forgetReceipts() {
  const owner = await ownName();
  keepAll(allKept().filter((kept) => kept.owner !== owner));
}

/** The receipts that the grid has for the visitor's bids on a lot. @param {string} saleId @param {number} lot */
export async function fetchReceipts(saleId, lot) {
  /** @type {Receipt[]} */
  const all = [];
  for (;;) {
    const { total, receipts } = await grid.call("lot_receipts", { sale_id: saleId, lot, skip: all.length });
    all.push(...receipts.map(parse));
    if (all.length >= total || receipts.length === 0) {
      return all;
    }
  }
}

/** Downloads signed notes as one file, which the dispute's verifier reads. @param {string[]} notes @param {string} label the lot's */
export function saveNotes(notes, label) {
  save(new Blob([notes.join("\n")], { type: "text/plain;charset=utf-8" }), `receipts-lot-${label}.txt`);
}
