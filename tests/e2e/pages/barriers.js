// What keeps somebody from using the page that is open: what axe finds, and what is too wide with text at twice its size.
// A function of the screen's width and of whether colours are looked at, which takes longest. languages.rs has loaded axe.
/* global axe */
async (width, withColours) => {
  const { violations } = await axe.run(document, { resultTypes: ["violations"], rules: { "color-contrast": { enabled: withColours } } });
  const found = violations.flatMap(({ id, nodes }) => nodes.map(({ target }) => `${id}: ${target}`));

  const root = document.documentElement;
  const sticksOut = (box, within) => box.right > within.right + 1 || box.left < within.left - 1;
  const widest = (parent, within) =>
    [...parent.querySelectorAll("*")]
      .filter((one) => one.checkVisibility() && (sticksOut(one.getBoundingClientRect(), within) || one.scrollWidth > one.clientWidth + 1) && !one.closest(".unseen, .scroll"))
      .slice(-3)
      .map((one) => one.outerHTML.slice(0, 100));
  root.style.fontSize = "200%";
  if (root.scrollWidth > width) {
    found.push(`${root.scrollWidth} px wide: ${widest(document.body, { left: 0, right: width })}`);
  }
  for (const dialog of document.querySelectorAll("dialog:not([open])")) {
    dialog.show();
    if (dialog.scrollWidth > dialog.clientWidth) {
      found.push(`#${dialog.id} is too wide: ${widest(dialog, dialog.getBoundingClientRect())}`);
    }
    dialog.removeAttribute("open");
  }
  root.style.fontSize = "";
  return found;
};
