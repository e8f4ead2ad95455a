/** The front page's guide to `grid up --showcase`: links to the console, the mailbox and each role's view. */
import { at, make } from "./elements.js";
import { t } from "./language.js";

/** @param {string} server the showcase's server, which redirects to the current arena and live sale */
export function showGuide(server) {
  const views = [
    [`${server}/go/mailbox`, t("Mailbox")],
    [`${server}/go/arena`, t("Buy tickets")],
    [`${server}/go/live`, t("Live auction")],
    [`${server}/go/clerk`, t("Clerk's console")],
    ["/selling?manager", t("Selling")],
    ["/organiser?manager", t("Organiser")],
    [`${server}/go/box-office`, t("Event dashboard")],
    [`${server}/go/door`, t("Check-in")],
    ["/desk", t("Support desk")],
    ["/staff", t("Staff")],
  ];
  const links = views.map(([href, text]) => make("a", { href }, text));
  at("main").prepend(
    make(
      "section",
      { id: "showcase-guide", class: "showcase-guide", "aria-labelledby": "showcase-title" },
      make("p", { id: "showcase-title" }, t("This is a showcase with simulated buyers and bidders. Watch the grid at work, or take a role:")),
      make("div", {}, make("a", { href: "/console", class: "button primary" }, t("Grid console")), ...links),
    ),
  );
}
