/** The console's dialogs: a message, the reason for a sale below the reserve, and the sources of the video. */
/** @import { Ring } from "./ring.js" */
import { textField } from "../../common/fields.js";
import { t } from "../../common/language.js";
import { at } from "../../common/page.js";
import { readVideoKey } from "./publisher.js";
import { askFirst } from "../../common/question.js";
import { staffCall } from "../office/staffcall.js";
import { when } from "../../common/times.js";

const URL_LETTERS_MAX = 1_000;

/** Opens a dialog with the focus in a field, so that the clerk can type at once. @param {HTMLElement} input @param {Parameters<typeof askFirst>[0]} question */
function askAt(input, question) {
  const answer = askFirst(question);
  input.focus();
  input instanceof HTMLInputElement && input.select();
  return answer;
}

/** Returns the empty text if the clerk cancels. */
export async function askReason() {
  const field = textField("reason", t("Reason"), "", { hint: t("It stays in the log, so do not name any person.") });
  let reason = "";
  await askAt(field.input, { title: t("Sell below the reserve"), parts: [field.element], yes: t("Sell the lot"), deed: async () => (reason = field.needed()) });
  return reason;
}

export const askEndSale = () => askFirst({ title: t("End the sale"), text: t("The buyers are invoiced, and no lot can be reopened."), yes: t("End the sale"), deed: async () => {} });

/** @param {Ring} ring */
export function askMessage({ sale, number, notices }) {
  const text = textField("message", t("Message to bidders"), notices.message?.text, { hint: t("Leave empty to remove it.") });
  const deed = async () => staffCall("announce", { sale_id: sale.id, ring: number, text: text.read() });
  return askAt(text.input, { title: t("Message to bidders"), parts: [text.element], yes: t("Send"), deed });
}

/** @param {Ring} ring */
export function askStream({ sale, number, notices }) {
  const url = textField("stream", t("URL"), notices.stream_url, { max: URL_LETTERS_MAX, hint: t("Leave empty to remove it.") });
  const deed = async () => {
    /^(https:\/\/[^\s\\]+)?$/.test(url.read() ?? "") || url.refuse(t("Please enter an address that begins with https://."));
    await staffCall("set_stream", { sale_id: sale.id, ring: number, url: url.read() });
  };
  const text = t("Bidders see this stream instead of yours: an HLS playlist (.m3u8), or a player that can be embedded. It is not recorded.");
  return askAt(url.input, { title: t("External stream"), text, parts: [url.element], yes: t("Save"), deed });
}

/** @param {Ring} ring */
export async function showEncoderKey(ring) {
  const { whip_url: whip, rtmp_server: server, rtmp_key: key, expires_at: expiry } = await readVideoKey(ring);
  at("encoder-whip").value = whip;
  at("encoder-server").value = server;
  at("encoder-key").value = key;
  at("encoder-expiry").textContent = t("Keep the key secret. It is valid until {time}.", { time: when(expiry) });
  at("encoder-dialog").showModal();
}
