/**
 * Connects to Tarantool. The sale needs one message of the binary protocol, a call with string arguments. Encoding it directly
 * is cheaper than using a general MessagePack library.
 */
import { connect } from "node:net";

/** @import { Line } from "./batches.js" */

const GREETING_BYTES = 128;
/** Length, {type: call}, {function: "sale", arguments: [[…]]}. The length and the number of strings are zero placeholders. */
const CALL = Buffer.from("ce00000000" + "81000a" + "8222a473616c652191dc0000", "hex");
const LENGTH_BYTES = 5;
/** Tarantool encodes the integers of a reply at full width, so their offsets are fixed. */
const REPLY_OFFSETS = { status: 8, body: 28, text: 35 };
const [TEXT_8, TEXT_16, TEXT_32] = [0xd9, 0xda, 0xdb];
const TEXT_16_HEAD_BYTES = 3;
/** The longest UTF-8 encoding of one UTF-16 code unit. */
const UNIT_BYTES_MAX = 3;

/** @param {string[]} words */
function call(words) {
  const room = words.reduce((sum, word) => sum + TEXT_16_HEAD_BYTES + UNIT_BYTES_MAX * word.length, CALL.length);
  const bytes = Buffer.allocUnsafe(room);
  CALL.copy(bytes);
  let end = bytes.writeUInt16BE(words.length, CALL.length - 2);
  for (const word of words) {
    const length = bytes.write(word, end + TEXT_16_HEAD_BYTES);
    bytes[end] = TEXT_16;
    end = bytes.writeUInt16BE(length, end + 1) + length;
  }
  bytes.writeUInt32BE(end - LENGTH_BYTES, 1);
  return bytes.subarray(0, end);
}

/** @param {Buffer} reply */
function returnedText(reply) {
  if (reply.readUInt32BE(REPLY_OFFSETS.status)) {
    throw new Error(`Tarantool refuses: ${reply.toString("latin1", REPLY_OFFSETS.body)}`);
  }
  const marker = reply[REPLY_OFFSETS.text];
  const lengthBytes = marker === TEXT_32 ? 4 : marker === TEXT_16 ? 2 : marker === TEXT_8 ? 1 : 0;
  return reply.toString("utf8", REPLY_OFFSETS.text + 1 + lengthBytes);
}

/**
 * @param {number} port
 * @returns {Promise<Line>}
 */
export async function tarantool(port) {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true });
  socket.on("close", () => {
    throw new Error("Tarantool has closed the connection");
  });

  /** @param {(bytes: Buffer) => boolean} isWhole */
  function heard(isWhole) {
    return new Promise((/** @type {(bytes: Buffer) => void} */ resolve) => {
      let bytes = Buffer.alloc(0);
      socket.on("data", function take(/** @type {Buffer} */ chunk) {
        bytes = Buffer.concat([bytes, chunk]);
        if (!isWhole(bytes)) return;
        socket.off("data", take);
        resolve(bytes);
      });
    });
  }

  await heard((bytes) => bytes.length === GREETING_BYTES);
  return async (words) => {
    socket.write(call(words));
    const reply = heard((bytes) => bytes.length > LENGTH_BYTES && bytes.length === LENGTH_BYTES + bytes.readUInt32BE(1));
    return returnedText(await reply);
  };
}
