/**
 * Logging in at an OpenID Connect provider from a browser: the authorization code flow with PKCE. Where a provider gives
 * tokens to no page, the gateway gets them for this one.
 *
 * What it deliberately does not do: keep tokens (identity.js does), or check their signatures: they come from the
 * provider itself over its own connection, and the gateway checks each one that it is shown.
 */
/**
 * @import { Provider } from "../../../client/npm/spacegrid.js"
 * @typedef {{issuer: string, authorization_endpoint: string, token_endpoint: string, end_session_endpoint?: string}} Discovered
 * @typedef {{access_token: string, id_token?: string, refresh_token?: string, expires_in?: number}} Tokens
 * @typedef {{iss?: string, aud?: string | string[], sub?: string, iat?: number, exp?: number, nonce?: string,
 *   name?: string, preferred_username?: string, roles?: string[]}} Claims
 */

import { t } from "../common/language.js";
import { store, stored, tab } from "../common/storage.js";

/** Between leaving for the provider and coming back, in this tab only. */
const ATTEMPT_AS = "spacegrid.login-attempt";
/** Other tabs may wait for the same answer. */
const ANSWER_MS_MAX = 15_000;
/** Whatever the provider says with these, asking again is of no use. */
const FINAL = [400, 401, 403];

/** A login that did not succeed; the message is for people. */
export class LoginFailed extends Error {
  /** Whether the provider has said no: asking again is of no use. */
  isFinal = false;
  isSaid = true;
}

/** @param {ArrayBuffer | Uint8Array<ArrayBuffer>} bytes */
export function base64Url(bytes) {
  return btoa(String.fromCharCode(...new Uint8Array(bytes))).replace(/\+/g, "-").replace(/\//g, "_").replace(/=+$/, "");
}

/** The bytes of a text in base64url. @param {string} text */
export const bytesOf = (text) => Uint8Array.from(atob(text.replace(/-/g, "+").replace(/_/g, "/")), (letter) => letter.charCodeAt(0));

const random = () => base64Url(crypto.getRandomValues(new Uint8Array(32)));

/** What a JWT says, or null where it is none. @param {string} token @returns {Claims | null} */
export function claimsOf(token) {
  try {
    return JSON.parse(new TextDecoder().decode(bytesOf(token.split(".")[1])));
  } catch {
    return null;
  }
}

/**
 * Whether a provider's name is the one that it describes itself by: any tenant's, where people of many log in.
 * @param {string} described
 * @param {string | undefined} name
 */
function isNameOf(described, name) {
  const [before, after] = described.split("{tenantid}");
  return after === undefined ? name === described : Boolean(name?.startsWith(before) && name.endsWith(after));
}

export class OpenId {
  /** @param {Provider} provider */
  constructor(provider) {
    this.provider = provider;
    this.address = provider.url ?? provider.issuer;
    this.returnAddress = `${location.origin}/login`;
  }

  /** The provider's own description. @returns {Promise<Discovered>} */
  async discover() {
    const document = await this.ask(`${this.address.replace(/\/$/, "")}/.well-known/openid-configuration`);
    // Whoever set another address than the issuer's name knows that they differ.
    if (!this.provider.url && document.issuer !== this.provider.issuer) {
      throw new LoginFailed(t("The login service is not the one that this site expects."));
    }
    return document;
  }

  /** @param {string} address @param {RequestInit} [request] */
  async ask(address, request) {
    let response;
    try {
      response = await fetch(address, { ...request, signal: AbortSignal.timeout(ANSWER_MS_MAX) });
    } catch {
      throw new LoginFailed(t("The login service cannot be reached. Please try again."));
    }
    const answer = await response.json().catch(() => null);
    if (!response.ok || answer === null) {
      const failure = new LoginFailed(t("The login service rejected the request. Please log in again."));
      failure.isFinal = FINAL.includes(response.status);
      throw failure;
    }
    return answer;
  }

  /**
   * Tokens for what the provider gave; `access_token` is the one that the gateway takes.
   * @param {string} endpoint
   * @param {Record<string, string>} grant
   * @returns {Promise<Tokens>}
   */
  async redeem(endpoint, grant) {
    const { client_id: client, token_endpoint: ownEndpoint, token } = this.provider;
    /** @type {Tokens} */
    const tokens = ownEndpoint
      ? await this.ask(ownEndpoint, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(grant) })
      : await this.ask(endpoint, { method: "POST", body: new URLSearchParams({ client_id: client, ...grant }) });
    if (token !== "id_token") {
      return tokens;
    }
    const claims = claimsOf(tokens.id_token ?? "");
    if (!tokens.id_token || !claims) {
      const failure = new LoginFailed(t("The login service did not identify you. Please log in again."));
      failure.isFinal = true;
      throw failure;
    }
    return { ...tokens, access_token: tokens.id_token, expires_in: (claims.exp ?? 0) - (claims.iat ?? 0) };
  }

  /** Leaves for the provider. */
  async begin() {
    if (!crypto.subtle) {
      throw new LoginFailed(t("Logging in needs an encrypted connection. Please open this site with https://."));
    }
    const { authorization_endpoint: endpoint } = await this.discover();
    const attempt = { state: random(), nonce: random(), verifier: random() };
    store(tab, ATTEMPT_AS, attempt);
    const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(attempt.verifier));
    const address = new URL(endpoint);
    const parameters = {
      ...this.provider.parameters,
      response_type: "code",
      client_id: this.provider.client_id,
      redirect_uri: this.returnAddress,
      scope: this.provider.scope,
      state: attempt.state,
      nonce: attempt.nonce,
      code_challenge: base64Url(digest),
      code_challenge_method: "S256",
    };
    Object.entries(parameters).forEach(([name, value]) => address.searchParams.set(name, value));
    location.assign(address);
  }

  /** Back from the provider: the tokens for what stands in the address. @param {URLSearchParams} parameters */
  async finish(parameters) {
    const attempt = stored(tab, ATTEMPT_AS);
    store(tab, ATTEMPT_AS, null);
    if (attempt === null || parameters.get("state") !== attempt.state) {
      throw new LoginFailed(t("This login was started elsewhere, or has expired. Please start again."));
    }
    const code = parameters.get("code");
    if (code === null) {
      const isDenied = parameters.get("error") === "access_denied";
      throw new LoginFailed(isDenied ? t("You were not logged in.") : t("The login service could not log you in. Please try again."));
    }
    const { issuer, token_endpoint: endpoint } = await this.discover();
    const sender = parameters.get("iss");
    if (sender !== null && !isNameOf(issuer, sender)) {
      throw new LoginFailed(t("The response came from an unexpected login service. Please start again."));
    }
    const tokens = await this.redeem(endpoint, {
      grant_type: "authorization_code",
      redirect_uri: this.returnAddress,
      code,
      code_verifier: attempt.verifier,
    });
    const claims = claimsOf(tokens.id_token ?? "");
    const isForUs = [claims?.aud].flat().includes(this.provider.client_id);
    if (!isNameOf(issuer, claims?.iss) || !isForUs || claims?.nonce !== attempt.nonce) {
      throw new LoginFailed(t("The response belongs to another login attempt. Please start again."));
    }
    return tokens;
  }

  /** Fresh tokens for a refresh token. @param {string} refreshToken */
  async refresh(refreshToken) {
    const { token_endpoint: endpoint } = await this.discover();
    // Without the scope Entra ID does not know which API the token is to be for.
    return this.redeem(endpoint, { grant_type: "refresh_token", refresh_token: refreshToken, scope: this.provider.scope });
  }

  /**
   * Where to end the session at the provider too, or null where that cannot be done. The provider may ask whether the
   * visitor means it: it would not if it were shown the ID token, but tokens do not belong into addresses.
   */
  async logoutAddress() {
    const { end_session_endpoint: endpoint } = await this.discover();
    if (!endpoint) {
      return null;
    }
    const address = new URL(endpoint);
    address.searchParams.set("client_id", this.provider.client_id);
    address.searchParams.set("post_logout_redirect_uri", this.returnAddress);
    return address.href;
  }
}
