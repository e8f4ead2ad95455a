/** Takes the README's pictures of a fresh showcase. `scripts/readme-pictures` runs it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { withBrowser } from "./browser.js";

/** @param {string} selector @param {string} words */
const shows = (selector, words) => `document.querySelector("${selector}").textContent.includes("${words}")`;

const directory = mkdtempSync(join(tmpdir(), "showcase-"));
const grid = spawn(process.argv[2], ["--json", `--data-dir=${directory}`, "up", "--port=0", "--showcase"], { stdio: ["ignore", "pipe", "inherit"] });
const ended = once(grid, "exit");
try {
  const ready = JSON.parse((await once(createInterface(grid.stdout), "line"))[0]);
  const [pages, sale] = [ready.gateways[0], ready.demo.live_sale_id];
  await withBrowser(async (open) => {
    const clerk = await open(`${pages}/clerk/${sale}?manager`, 1_280, 800);
    await clerk.until("document.getElementById('main').ariaBusy !== 'true'");
    await clerk.click("#publish-test");
    await clerk.until(shows("#publish-state", "On air"));
    const room = await open(`${pages}/live/${sale}`, 1_280, 720);
    await room.until("document.getElementById('player-video').currentTime > 6");
    await room.until(shows("#main", "Floor bid"));
    await room.save("docs/pictures/live-room.png");
    await Promise.all([clerk, room].map((page) => page.call("Page.close")));

    const page = await open(`${pages}/console`, 1_280, 1_110);
    const token = readFileSync(join(directory, "admin.token"), "utf8");
    await page.evaluate(`document.getElementById("token").value = ${JSON.stringify(token)}`);
    await page.click("#unlock button");
    for (const [scenario, step] of [["rush", "grown the grid to 5"], ["kill-leader", "has taken over"]]) {
      await page.click(`button[data-target=${scenario}]`);
      await page.click("#dialog-confirm");
      await page.until(shows(`#scenario-${scenario}`, step));
    }
    await page.until(shows("#scenario-kill-leader", "Nothing was lost"));
    await page.save("docs/pictures/console.png");
  });
} finally {
  grid.kill();
  await ended;
  rmSync(directory, { recursive: true, force: true });
}
