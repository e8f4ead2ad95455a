/** Connects to Redis with Bun's built-in client. */

/** @import { Line } from "./batches.js" */

/** In dependency order. */
const MODULES = ["seating", "rules", "redis"];

/** Redis has no `require`, so the files are concatenated into one library. */
async function library() {
  const lines = ["#!lua name=sale", "local modules = {}", "local function require(name) return modules[name] end"];
  for (const name of MODULES) {
    lines.push(`modules.${name} = (function()`, await Bun.file(`${import.meta.dir}/${name}.lua`).text(), "end)()");
  }
  return lines.join("\n");
}

/**
 * Opens a dedicated connection, because waiting for replicas blocks all later commands on a connection.
 * @param {number} port
 * @param {string[]} confirmation
 * @returns {Promise<Line>}
 */
export async function redis(port, [command, ...quorum]) {
  const client = new Bun.RedisClient(`redis://127.0.0.1:${port}`, { autoReconnect: false });
  await client.send("FUNCTION", ["LOAD", "REPLACE", await library()]);
  return async (words) => {
    const call = client.send("FCALL", ["sale", "0", ...words]);
    const [said] = await Promise.all([call, command && client.send(command, quorum)]);
    return said;
  };
}
