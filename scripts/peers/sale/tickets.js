/** Tickets in the gateway's format, with an Ed25519-signed code (integrations/tickets/src/code.rs). */
import { generateKeyPairSync, sign } from "node:crypto";

const CODE_VERSION = "01";
const { privateKey } = generateKeyPairSync("ed25519");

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
