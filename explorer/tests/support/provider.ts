// A real OpenID Connect provider: Glewlwyd, unpacked under a prefix.

import { execFileSync } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { copyFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";

import { serve } from "./ports";
import type { Server } from "./ports";
import { start } from "./programs";

const LOAD_SCHEMA = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).executescript(sys.stdin.read())";

/** The administrator that Glewlwyd's schema creates. */
const ADMINISTRATOR = { username: "admin", password: "password" };

function settings(prefix: string, dir: string, port: number): string {
  const modules = join(prefix, "usr/lib/glewlwyd");
  return `
    port = ${port}
    bind_address = "127.0.0.1"
    external_url = "http://127.0.0.1:${port}"
    login_url = "login.html"
    static_files_path = "${dir}/pages/"
    static_files_mime_types = ({ extension = ".html"; mime_type = "text/html"; compress = 0 })
    api_prefix = "api"
    log_mode = "console"
    log_level = "INFO"
    cookie_secure = 0
    session_expiration = 3600
    session_key = "provider"
    admin_scope = "g_admin"
    profile_scope = "g_profile"
    user_module_path = "${modules}/user"
    client_module_path = "${modules}/client"
    plugin_module_path = "${modules}/plugin"
    user_middleware_module_path = "${dir}/empty"
    user_auth_scheme_module_path = "${dir}/empty"
    hash_algorithm = "SHA512"
    database = { type = "sqlite3"; path = "${dir}/database" }
  `;
}

function oidcParameters(issuer: string): object {
  const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  return {
    iss: issuer,
    "jwt-type": "rsa",
    "jwt-key-size": "256",
    key: privateKey.export({ type: "pkcs8", format: "pem" }),
    cert: publicKey.export({ type: "spki", format: "pem" }),
    "jwks-show": true,
    "access-token-duration": 3600,
    "refresh-token-duration": 3600,
    "code-duration": 600,
    "refresh-token-rolling": true,
    "allow-non-oidc": false,
    "auth-type-code-enabled": true,
    "auth-type-token-enabled": false,
    "auth-type-id-token-enabled": true,
    "auth-type-none-enabled": false,
    "auth-type-password-enabled": false,
    "auth-type-client-enabled": false,
    "auth-type-refresh-enabled": true,
    "pkce-allowed": true,
    "subject-type": "public",
    scope: [],
  };
}

export class Provider {
  /** Of every user, and of the client. */
  readonly password = randomUUID();
  private cookie = "";

  private constructor(readonly server: Server) {}

  static async start(prefix: string, dir: string): Promise<Provider> {
    for (const name of ["empty", "pages"]) await mkdir(join(dir, name), { recursive: true });
    await copyFile(new URL("login.html", import.meta.url), join(dir, "pages/login.html"));
    const schema = await readFile(join(prefix, "usr/share/doc/glewlwyd/database/init.sqlite3.sql.gz"));
    const input = `PRAGMA synchronous = OFF;\n${gunzipSync(schema)}`;
    execFileSync("python3", ["-c", LOAD_SCHEMA, join(dir, "database")], { input });
    const server = await serve("/config", async (port) => {
      const file = join(dir, "glewlwyd.conf");
      await writeFile(file, settings(prefix, dir, port));
      return start(join(prefix, "usr/bin/glewlwyd"), ["-c", file], /./);
    });
    const provider = new Provider(server);
    provider.cookie = (await provider.post("auth/", ADMINISTRATOR)).headers.getSetCookie()[0].split(";")[0];
    const parameters = oidcParameters(provider.issuer);
    await provider.post("mod/plugin/", { module: "oidc", name: "oidc", display_name: "OIDC", parameters });
    return provider;
  }

  get issuer(): string {
    return `${this.server.origin}/api/oidc`;
  }

  private async post(path: string, body: object): Promise<Response> {
    const headers = { "content-type": "application/json", cookie: this.cookie };
    const request = { method: "POST", headers, body: JSON.stringify(body) };
    const response = await fetch(`${this.server.origin}/api/${path}`, request);
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
    return response;
  }

  /** The user has no e-mail address, which the proxy's settings must not need. */
  async addUser(username: string): Promise<void> {
    await this.post("user/", {
      username,
      password: this.password,
      scope: ["openid", "g_profile"],
      enabled: true,
    });
  }

  async addClient(origin: string): Promise<void> {
    await this.post("client/", {
      client_id: "console",
      name: "Console",
      confidential: true,
      password: this.password,
      enabled: true,
      redirect_uri: [`${origin}/oauth2/callback`],
      authorization_type: ["code"],
      token_endpoint_auth_method: ["client_secret_basic", "client_secret_post"],
      scope: [],
    });
  }
}
