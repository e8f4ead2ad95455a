/** The profile page: personal details, consent, email preferences, and data export and deletion. */
/** @import { OwnRequest, Person, Subject } from "../../../client/npm/calls.js" */
import { answerOf, at, failureText, grid, make, say, sayForNow, show, startPage } from "../common/page.js";
import { hasAccount, isByLink, isKnown, offersAccounts, rename } from "./identity.js";
import { language, t } from "../common/language.js";
import { earlierNumbers } from "./numbers.js";
import { emptyPocket } from "../ticketing/shop/pocket.js";
import { keepBuyer, offerCode, readPerson, showBuyer } from "./buyer.js";
import { forgetReceipts } from "../auctions/receipts.js";
import { forgetTexts } from "../common/storage.js";
import { Thread } from "../desk/thread.js";
import { when } from "../common/times.js";

const NEWS = "news";
const LIST_LIMIT = 1_000;
/** Timeout for the archive database. If it fails, the export has the error text in place of the archived data. */
const ARCHIVE_WAIT_MS = 4_000;
/** @type {[Subject, HTMLInputElement][]} */
const SUBJECTS = [
  ["tickets", at("about-tickets")],
  ["payments", at("about-payments")],
  ["events", at("about-events")],
];

/** @type {Person} */
let person = {};

const showCode = offerCode(() => void look());

/** Selects the closest available language, such as "de" for "de-AT". @param {string} wanted */
function chooseLanguage(wanted) {
  const select = at("mail-language");
  const names = [...select.options].map((option) => option.value);
  const known = [wanted, wanted.split("-")[0]].find((name) => names.includes(name));
  if (!known && person.language) {
    select.append(make("option", { value: wanted }, wanted));
  }
  select.value = known ?? (person.language ? wanted : "en");
}

async function look() {
  try {
    person = await readPerson();
    showBuyer(person);
    showCode(isByLink() ? {} : person);
    const mail = person.mail ?? person.new_mail ?? "";
    say(at("mail-unknown"), "error", person.mail_unknown ? t("We could not deliver our email to {mail}. Please check the address for typos.", { mail }) : "");
    chooseLanguage(person.language ?? language);
    SUBJECTS.forEach(([subject, box]) => (box.checked = !person.muted?.includes(subject)));
    const consent = person.consents?.find(({ purpose }) => purpose === NEWS);
    at("consent").checked = consent?.is_given ?? false;
    at("news-since").textContent = consent ? t("Choice saved: {time}.", { time: when(consent.at) }) : "";
  } catch (error) {
    say(at("problem"), "error", failureText(error));
  }
}

/** @param {Event} submit */
async function save(submit) {
  submit.preventDefault();
  at("save").disabled = true;
  try {
    await keepBuyer(person);
    const others = person.muted?.filter((muted) => !SUBJECTS.some(([subject]) => subject === muted)) ?? [];
    const muted = [...others, ...SUBJECTS.filter(([, box]) => !box.checked).map(([subject]) => subject)];
    await grid.call("set_person", { language: at("mail-language").value, muted });
    const before = person.consents?.find(({ purpose }) => purpose === NEWS)?.is_given ?? false;
    if (at("consent").checked !== before) {
      await grid.call("give_consent", { purpose: NEWS, is_given: at("consent").checked });
    }
    sayForNow(at("said"), "good", t("Saved."));
    await look();
  } catch (error) {
    say(at("said"), "error", failureText(error));
  }
  at("save").disabled = false;
}

/** Export data for the visitor's transfers and account, and for the guest user IDs merged into it. */
async function ofAccount() {
  const gifts = await grid.get("/v1/gifts");
  if (!hasAccount()) {
    return gifts;
  }
  const paths = ["person", "wallets", "orders", "gifts", `me/tickets?limit=${LIST_LIMIT}`, `me/bids?limit=${LIST_LIMIT}`];
  const earlier = (await earlierNumbers()).map(async (client) => {
    const parts = paths.map(async (path) => [path.replace(/^me\/|\?.*/g, ""), await client.get(`/v1/${path}`, { partial: false })]);
    return Object.fromEntries(await Promise.all(parts));
  });
  return { ...gifts, account: await grid.get("/v1/account"), ...(await grid.get("/v1/news")), earlier_numbers: await Promise.all(earlier) };
}

/** @param {OwnRequest[]} requests */
async function withMessages(requests) {
  const all = [];
  for (const request of requests) {
    const thread = new Thread(request);
    await thread.newer(0);
    all.push({ ...request, subject: thread.subject, said: thread.messages });
  }
  return all;
}

/** Downloads all data stored about the visitor as a JSON file. */
async function download() {
  try {
    const lists = ["tickets", "holds", "bids"].map((what) => grid.get(`/v1/me/${what}?limit=${LIST_LIMIT}`, { partial: false }));
    const [tickets, holds, bids] = (await Promise.all(lists)).map((page) => page.items);
    const [about, wallets, orders] = await Promise.all([readPerson(), grid.call("wallets", undefined), grid.call("orders", undefined)]);
    const requests = await withMessages((await grid.call("requests", undefined)).requests);
    const earlier = ["tickets", "orders", "bids", "sales", "requests"].map(async (what) => {
      const list = await grid.get(`/v1/me/archive/${what}?limit=${LIST_LIMIT}`, { deadlineMs: ARCHIVE_WAIT_MS });
      return [what, what === "requests" ? await withMessages(list.requests) : (list.items ?? list[what])];
    });
    const archived = await Promise.all(earlier).then(Object.fromEntries, failureText);
    const text = JSON.stringify({ person: about, ...wallets, ...orders, tickets, holds, bids, requests, archived, ...(await ofAccount()) }, null, 2);
    const link = make("a", { href: URL.createObjectURL(new Blob([text], { type: "application/json" })), download: "about me.json" });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  } catch (error) {
    say(at("said"), "error", failureText(error));
  }
}

async function forget() {
  if (hasAccount()) {
    location.assign("/account#erase-part");
    return;
  }
  if ((await answerOf(at("forget-dialog"))) !== "yes") {
    return;
  }
  try {
    await grid.call("forget_person", {});
    forgetTexts();
    await forgetReceipts();
    emptyPocket();
    rename("");
    at("buyer-name").value = "";
    at("buyer-mail").value = "";
    await look();
    sayForNow(at("said"), "good", t("Your details have been deleted."));
  } catch (error) {
    say(at("said"), "error", failureText(error));
  }
}

async function start() {
  startPage();
  at("buyer-mail").readOnly = hasAccount();
  show(at("subjects"), !hasAccount());
  [at("mail-of-account"), at("subjects-of-account")].forEach((part) => show(part, hasAccount()));
  at("person").addEventListener("submit", save);
  at("download").addEventListener("click", download);
  at("forget").addEventListener("click", forget);
  show(at("to-account"), await offersAccounts());
  if (await isKnown()) {
    await look();
  }
}

void start();
