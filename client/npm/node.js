/** The package's entry point in Node.js. It uses the WebSocket of `ws`, because the global one never finishes closing to a silent gateway. */
/** @import { SpacegridOptions } from "./spacegrid.js" */
import { WebSocket } from "ws";
import { Router } from "./routing.js";
import { Spacegrid as Portable } from "./spacegrid.js";

export * from "./spacegrid.js";

class NodeSocket extends WebSocket {
  /** @param {string} address @param {string[]} protocols */
  constructor(address, protocols) {
    super(address, protocols);
    // Closing a socket during its handshake emits an error. Without a listener, that error would end the process.
    this.on("error", () => {});
  }
}

export class Spacegrid extends Portable {
  /** @param {SpacegridOptions} [options] */
  constructor(options = {}) {
    const complete = { ...options, WebSocket: options.WebSocket ?? NodeSocket };
    super(complete);
    this._router = [options.url].flat().length > 1 ? new Router(this, complete) : null;
  }

  /** @override @param {string} token */
  async authenticate(token) {
    await super.authenticate(token);
    // The direct connections still have the old token's roles.
    this._router?.disconnect();
  }
}
