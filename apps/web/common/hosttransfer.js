/** The form with which managers transfer an event, an auction, a sale or an artist to another host. */
/** @import { HostedKind } from "../../../client/npm/calls.js" */
import { filled, Mistake } from "../accounts/forms.js";
import { t } from "./language.js";
import { at, codeOf, grid, sayForNow } from "./page.js";

/** By the first segment of a page's path. @type {Record<string, HostedKind | undefined>} */
const KINDS = { event: "event", organiser: "event", sale: "event", auction: "auction", catalogue: "sale", selling: "sale", artist: "artist" };

export async function transfer() {
  const noLink = t("Please paste the link to an event, an auction, a sale or an artist.");
  const [, page = "", id] = /\/([a-z]+)\/([0-9a-f-]{36})/.exec(filled(at("host-link"), noLink)) ?? [];
  const kind = KINDS[page];
  if (!kind) {
    throw new Mistake(at("host-link"), noLink);
  }
  const who = filled(at("host-who"), t("Please enter an email address, such as ann@example.com."));
  await grid.post("/v1/hosts/set", { kind, id, who }).catch((error) => {
    const texts = /** @type {Record<string, string | undefined>} */ ({
      not_found: t("Nothing was found. Please check the link and the account."),
      bad_request: t("The new organiser needs the role Organiser, and must not be a bidder there."),
    });
    const text = texts[codeOf(error)];
    throw text ? new Mistake(at("host-who"), text) : error;
  });
  at("host-form").reset();
  sayForNow(at("host-said"), "good", t("Transferred"));
}
