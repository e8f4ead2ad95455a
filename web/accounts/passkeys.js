/** Passkeys: having the browser make one for an account, and prove one. The gateway checks what it gives. */
/** @import { OwnAccount } from "./calls.js" */
import { t } from "./language.js";
import { base64Url, bytesOf } from "./openid.js";
import { grid, Said } from "./page.js";

/** ES256, EdDSA and RS256, as COSE numbers them. An authenticator takes the first that it has, and browsers support ES256 best. */
const ALGORITHMS = [-7, -8, -257];

/** A passkey belongs to a site's name: browsers make none for an address in digits. */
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

/** A new passkey, as `change_account` takes it. @param {OwnAccount} account @param {string} name @param {string} label */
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

/** The proof of a passkey, as `log_in` takes it: one of these, or any that the visitor chooses. @param {string[]} [ids] */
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
