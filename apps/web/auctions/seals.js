/** Compares receipts with the seal of their lot's result, as docs/reference/receipt-format.md describes. */
/**
 * @import { LotSealed, SealStatus } from "../../../client/npm/calls.js"
 * @import { Receipt } from "./receipts.js"
 * @typedef {{status: SealStatus, seal?: LotSealed, note?: string, commitments: Set<string>, isWhole: boolean}} Sealed
 * @typedef {"included" | "missing" | "lost_in_restore" | "after_seal"} Verdict
 */
import { grid } from "../common/page.js";
import { bytesOf, sha256 } from "../common/sha256.js";

const [LEAF, NODE] = [Uint8Array.of(0), Uint8Array.of(1)];

/** @param {Uint8Array} bytes */
const hexOf = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");

/** The root of an RFC 6962 tree, computed as its leaves arrive. */
class Tree {
  /** The hashes of the complete subtrees, from left to right. @type {Uint8Array[]} */
  subtrees = [];
  size = 0;

  /** @param {Uint8Array} leaf */
  push(leaf) {
    let hash = leaf;
    for (let rest = this.size++; rest % 2 === 1; rest = (rest - 1) / 2) {
      hash = sha256(NODE, /** @type {Uint8Array} */ (this.subtrees.pop()), hash);
    }
    this.subtrees.push(hash);
  }

  get root() {
    return hexOf(this.size === 0 ? sha256() : this.subtrees.reduceRight((right, left) => sha256(NODE, left, right)));
  }
}

/** Reads a lot's seal with all its commitments. `isWhole` says whether those have the seal's root. @param {string} saleId @param {number} lot @returns {Promise<Sealed>} */
export async function readSeal(saleId, lot) {
  const read = (/** @type {number} */ skip) => grid.call("lot_seal", { sale_id: saleId, lot, skip });
  const [tree, commitments] = [new Tree(), new Set()];
  let page = await read(0);
  const { status, seal, note } = page;
  while (seal && page.commitments) {
    for (const commitment of page.commitments) {
      commitments.add(commitment);
      tree.push(bytesOf(commitment));
    }
    if (tree.size >= seal.size) {
      break;
    }
    page = await read(tree.size);
    if (page.seal?.root !== seal.root) {
      // The lot was reopened meanwhile. Its next result brings another check.
      return { status: "not_yet", commitments, isWhole: false };
    }
  }
  return { status, seal, note, commitments, isWhole: tree.size === seal?.size && tree.root === seal.root };
}

/** @param {Receipt} receipt @param {LotSealed} seal @param {Set<string>} commitments @returns {Verdict} */
export function verdictOf(receipt, seal, commitments) {
  if (commitments.has(hexOf(sha256(LEAF, new TextEncoder().encode(receipt.text))))) {
    return "included";
  }
  if (receipt.grid === seal.grid) {
    return receipt.step < seal.step ? "missing" : "after_seal";
  }
  const restore = seal.restores?.find(({ from_grid: from }) => from === receipt.grid);
  return restore && Date.parse(receipt.at) < Date.parse(restore.complete_until) ? "missing" : "lost_in_restore";
}
