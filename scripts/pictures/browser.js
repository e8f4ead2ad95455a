/** A headless Chromium, driven over the DevTools protocol on a pipe. */
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const PATIENCE_MS = 60_000;

/** @typedef {(method: string, params?: object) => Promise<any>} Call */

export class Page {
  /** @param {Call} call */
  constructor(call) {
    this.call = call;
  }

  /** @param {string} expression */
  async evaluate(expression) {
    const { result } = await this.call("Runtime.evaluate", { expression, returnByValue: true, awaitPromise: true, userGesture: true });
    return result.value;
  }

  /** @param {string} condition */
  async until(condition) {
    const deadline = Date.now() + PATIENCE_MS;
    while (!(await this.evaluate(`Boolean(${condition})`).catch(() => false))) {
      if (Date.now() > deadline) {
        throw new Error(`never became true: ${condition}`);
      }
      await sleep(200);
    }
  }

  /** @param {string} selector */
  async click(selector) {
    const element = `document.querySelector(${JSON.stringify(selector)})`;
    await this.until(`${element}.checkVisibility() && !${element}.disabled`);
    await this.evaluate(`${element}.click()`);
  }

  /** @param {string} path */
  async save(path) {
    writeFileSync(path, (await this.call("Page.captureScreenshot", { format: "png" })).data, "base64");
  }
}

/** @param {(open: (url: string, width: number, height: number) => Promise<Page>) => Promise<void>} work */
export async function withBrowser(work) {
  const profile = mkdtempSync(join(tmpdir(), "pictures-"));
  const flags = ["--headless=new", "--remote-debugging-pipe", "--disable-gpu", "--disable-background-networking", "--disable-component-update", "--no-proxy-server", "--hide-scrollbars", "--lang=en-US"];
  const asRoot = process.getuid?.() === 0 ? ["--no-sandbox"] : [];
  const child = spawn(process.env.CHROMIUM ?? "chromium", [...flags, ...asRoot, `--user-data-dir=${profile}`], { stdio: ["ignore", "ignore", "ignore", "pipe", "pipe"] });
  const [input, output] = /** @type {import("node:stream").Duplex[]} */ (child.stdio.slice(3));
  /** @type {((reply: any) => void)[]} */
  const waiting = [];
  let unread = "";
  output.setEncoding("utf8").on("data", (chunk) => {
    const messages = (unread + chunk).split("\0");
    unread = messages.pop() ?? "";
    messages.map((text) => JSON.parse(text)).forEach((reply) => waiting[reply.id]?.(reply));
  });
  /** @param {string} [sessionId] @returns {Call} */
  const caller = (sessionId) => (method, params = {}) =>
    new Promise((resolve, reject) => {
      const id = waiting.push(({ result, error }) => (error ? reject(new Error(error.message)) : resolve(result))) - 1;
      input.write(`${JSON.stringify({ id, method, params, sessionId })}\0`);
    });
  try {
    await work(async (url, width, height) => {
      const { browserContextId } = await caller()("Target.createBrowserContext");
      const { targetId } = await caller()("Target.createTarget", { url: "about:blank", browserContextId });
      const page = new Page(caller((await caller()("Target.attachToTarget", { targetId, flatten: true })).sessionId));
      await page.call("Emulation.setDeviceMetricsOverride", { width, height, deviceScaleFactor: 1, mobile: false });
      await page.call("Page.navigate", { url });
      await page.until("location.href !== 'about:blank' && document.readyState === 'complete'");
      return page;
    });
  } finally {
    const ended = new Promise((resolve) => child.once("close", resolve));
    void caller()("Browser.close");
    await ended;
    rmSync(profile, { recursive: true, force: true });
  }
}
