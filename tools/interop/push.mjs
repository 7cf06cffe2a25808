// Decrypts a Web Push message with http_ece and prints it.
// Arguments, in base64url: the subscription's private key, its authentication secret and the message.
import { createECDH } from "node:crypto";
import { decrypt } from "http_ece";

const [key, authSecret, message] = process.argv.slice(2);
const privateKey = createECDH("prime256v1");
privateKey.setPrivateKey(Buffer.from(key, "base64url"));
process.stdout.write(decrypt(Buffer.from(message, "base64url"), { version: "aes128gcm", privateKey, authSecret }));
