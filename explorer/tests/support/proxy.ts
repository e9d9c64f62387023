// An HTTP proxy between the browser and an explorer, which changes the bytes of one method.

import { once } from "node:events";
import { createServer } from "node:http";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";

import type { Explorer } from "./programs";

export interface Tampering {
  readonly method: string;
  readonly request?: (body: Buffer) => void;
  readonly response?: (body: Buffer) => void;
}

const RELAYED_HEADERS = ["content-type", "content-security-policy"];

export async function startProxy({ origin, token }: Explorer, tampering: Tampering): Promise<Explorer> {
  const relay = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const changes = request.url === `/api/${tampering.method}` ? tampering : undefined;
    const sent = await buffer(request);
    changes?.request?.(sent);
    const upstream = await fetch(origin + request.url, {
      method: request.method,
      headers: { "x-muniment-token": String(request.headers["x-muniment-token"]), connection: "close" },
      body: request.method === "POST" ? sent : undefined,
    });
    const body = Buffer.from(await upstream.arrayBuffer());
    changes?.response?.(body);
    const headers = [...upstream.headers].filter(([name]) => RELAYED_HEADERS.includes(name));
    response.writeHead(upstream.status, Object.fromEntries(headers)).end(body);
  };
  const server = createServer((request, response) =>
    relay(request, response).catch(() => response.destroy()),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const stop = async (): Promise<void> => {
    server.close().closeAllConnections();
    await once(server, "close");
  };
  return { origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, token, stop };
}

/** Changes the byte after the first `marker` to another letter. A body without the marker stays as it is. */
export function changeAfter(marker: string | RegExp): (body: Buffer) => void {
  return (body) => {
    const match = new RegExp(marker).exec(body.toString("latin1"));
    if (!match) return;
    const at = match.index + match[0].length;
    body.write(body.toString("latin1", at, at + 1) === "x" ? "y" : "x", at);
  };
}
