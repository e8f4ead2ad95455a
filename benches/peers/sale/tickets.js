/** Tickets in the gateway's format, with an Ed25519-signed code (apps/integrations/tickets/src/code.rs). */
import { createPrivateKey, randomBytes, sign } from "node:crypto";

const CODE_VERSION = "01";
/** The PKCS #8 encoding of an Ed25519 key, up to its 32-byte seed. */
const KEY_PREFIX = "302e020100300506032b657004220420";
// Several instances of a front share a seed, so that a retry at another instance gets the same code.
const seed = process.env.TICKET_KEY_SEED ?? randomBytes(32).toString("hex");
const privateKey = createPrivateKey({ key: Buffer.from(KEY_PREFIX + seed, "hex"), format: "der", type: "pkcs8" });

/**
 * The ID is deterministic, so it need not be stored.
 * @param {string} holdId
 * @param {string} label
 */
export function ticketId(holdId, label) {
  return Bun.randomUUIDv5(label, holdId);
}

/**
 * @param {string} ticket
 * @param {string} event
 * @param {string} label
 */
export function ticketCode(ticket, event, label) {
  const ids = Buffer.from((CODE_VERSION + ticket + event).replaceAll("-", ""), "hex");
  const signed = Buffer.concat([ids, Buffer.from(label)]);
  return Buffer.concat([signed, sign(null, signed, privateKey)]).toString("base64url");
}
