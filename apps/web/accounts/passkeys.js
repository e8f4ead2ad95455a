/** Passkeys (WebAuthn): registration and authentication in the browser. The gateway verifies the responses. */
/** @import { OwnAccount } from "../../../client/npm/calls.js" */
import { t } from "../common/language.js";
import { base64Url, bytesOf } from "./openid.js";
import { grid, Said } from "../common/page.js";

/** ES256, EdDSA and RS256, as COSE numbers them. An authenticator takes the first that it has, and browsers support ES256 best. */
const ALGORITHMS = [-7, -8, -257];

/** Passkeys are bound to a domain name, so browsers do not create them on a site served from an IP address. */
export const hasPasskeys = () => "PublicKeyCredential" in globalThis && !/^[\d.]+$|^\[/.test(location.hostname);

const challenge = async () => bytesOf((await grid.post("/v1/accounts/challenge", {})).challenge);

/** @param {Promise<Credential | null>} asked */
async function given(asked) {
  const credential = await asked.catch((/** @type {DOMException} */ error) => {
    if (error.name === "InvalidStateError") {
      throw new Said(t("This device already has a passkey for your account."));
    }
    return null;
  });
  // Password managers return objects of their own, which need not inherit from PublicKeyCredential.
  if (credential?.type !== "public-key") {
    throw new Said(t("No passkey was used. Please try again, or choose another method."));
  }
  return /** @type {PublicKeyCredential} */ (credential);
}

/** Creates a passkey, in the format that `change_account` expects. @param {OwnAccount} account @param {string} name @param {string} label */
export async function makePasskey({ user, mail, passkeys }, name, label) {
  const id = Uint8Array.from(user.match(/[0-9a-f]{2}/g) ?? [], (pair) => parseInt(pair, 16));
  /** @type {PublicKeyCredentialCreationOptions} */
  const publicKey = {
    challenge: await challenge(),
    rp: { id: location.hostname, name: location.hostname },
    user: { id, name: mail, displayName: name || mail },
    pubKeyCredParams: ALGORITHMS.map((alg) => ({ type: "public-key", alg })),
    authenticatorSelection: { residentKey: "required", requireResidentKey: true, userVerification: "required" },
    excludeCredentials: passkeys.map((known) => ({ type: "public-key", id: bytesOf(known.id) })),
  };
  const credential = await given(navigator.credentials.create({ publicKey }));
  const response = /** @type {AuthenticatorAttestationResponse} */ (credential.response);
  return {
    id: credential.id,
    label,
    client_data: base64Url(response.clientDataJSON),
    // The response's getters are missing, or throw, in some browsers and password managers.
    attestation_object: base64Url(response.attestationObject),
  };
}

/** Gets a passkey assertion for `log_in`, from one of `ids` or, without them, from any passkey that the user picks. @param {string[]} [ids] */
export async function provePasskey(ids = []) {
  /** @type {PublicKeyCredentialRequestOptions} */
  const publicKey = {
    challenge: await challenge(),
    rpId: location.hostname,
    userVerification: "required",
    allowCredentials: ids.map((id) => ({ type: "public-key", id: bytesOf(id) })),
  };
  const credential = await given(navigator.credentials.get({ publicKey }));
  const response = /** @type {AuthenticatorAssertionResponse} */ (credential.response);
  const passkey = {
    id: credential.id,
    client_data: base64Url(response.clientDataJSON),
    authenticator_data: base64Url(response.authenticatorData),
    signature: base64Url(response.signature),
    user_handle: base64Url(response.userHandle ?? new Uint8Array()),
  };
  return { passkey };
}
