/** The page behind the unsubscribe link in emails. It needs no login. */
import { t } from "../common/language.js";
import { errorOf } from "../../../client/npm/spacegrid.js";
import { at, codeOf, failureText, say, show, startPage } from "../common/page.js";

async function stop() {
  at("stop").disabled = true;
  try {
    // The URL is signed, and identifies the recipient and the kind of email.
    const answer = await fetch(location.href, { method: "POST" });
    if (!answer.ok) {
      const { code, detail } = await answer.json();
      throw errorOf(code, detail);
    }
    say(at("said"), "good", t("You have been unsubscribed."));
    show(at("stop"), false);
  } catch (error) {
    const isWrong = ["bad_request", "forbidden"].includes(codeOf(error));
    say(at("said"), "error", isWrong ? t("This link is incomplete or has expired. Please use the link in our latest email.") : failureText(error));
    at("stop").disabled = false;
  }
}

startPage();
at("stop").addEventListener("click", stop);
