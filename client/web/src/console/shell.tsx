import type { JSX } from "preact";
import type { Mesh } from "../client/core/operator.ts";
import { Problem } from "../client/core/problem.ts";
import { Door } from "../ui/shared/icons.tsx";
import { Audit } from "./audit.tsx";
import { Bans } from "./bans.tsx";
import { Brand } from "./brand.tsx";
import { duration } from "./format.ts";
import { alternatives } from "./health.ts";
import type { Polled } from "./hooks.ts";
import { useHash, usePoll, useSession, useSessionState } from "./hooks.ts";
import { ListeningScreen } from "./listening.tsx";
import { MeshScreen } from "./mesh.tsx";
import { User } from "./parts.tsx";
import { Reports } from "./reports.tsx";
import { Room } from "./room.tsx";
import { Rooms } from "./rooms.tsx";
import { Shows } from "./shows.tsx";
import { System } from "./system.tsx";

const meshIntervalMs = 3_000;
/** If the node is unreachable, the console offers this many others. */
const alternativesMax = 3;

/** The sections of the console. Each icon is an SVG path on a 24-unit grid. */
const sections = [
  {
    path: "mesh",
    name: "Mesh",
    icon: "M12 3.5a2.5 2.5 0 1 0 .01 0M5.5 15a2.5 2.5 0 1 0 .01 0M18.5 15a2.5 2.5 0 1 0 .01 0M10.8 8.3 6.7 15.2M13.2 8.3l4.1 6.9M8 17.5h8",
  },
  { path: "listening", name: "Listening", icon: "M4.5 15v-3a7.5 7.5 0 0 1 15 0v3M4.5 14h3v5.5h-3zM16.5 14h3v5.5h-3z" },
  { path: "rooms", name: "Rooms", icon: "M4 10.5v3M8 7.5v9M12 4.5v15M16 8.5v7M20 10.5v3" },
  { path: "shows", name: "Shows", icon: "M4.5 6h15v13.5h-15zM4.5 10.5h15M8.5 4v4M15.5 4v4" },
  { path: "reports", name: "Reports", icon: "M6 20.5V4M6 4.5h11l-2.5 4 2.5 4H6" },
  { path: "bans", name: "Bans", icon: "M12 4a8 8 0 1 0 .01 0M6.4 6.4l11.2 11.2" },
  { path: "system", name: "System", icon: "M4.5 5h15v6h-15zM4.5 13h15v6h-15zM8 8h.01M8 16h.01" },
  { path: "audit", name: "Audit log", icon: "M6 3.5h12v17H6zM9.5 8.5h5M9.5 12h5M9.5 15.5h3" },
] as const;

type Section = (typeof sections)[number]["path"];

/** Shell is the console of a signed-in operator. It polls the mesh for every screen, which also shows whether the node is reachable. */
export function Shell(): JSX.Element {
  const session = useSession();
  const { toast } = useSessionState();
  const mesh = usePoll("mesh", meshIntervalMs, () => session.api.mesh());
  const [, first, detail = ""] = useHash().split("/");
  const section = sections.find(({ path }) => path === first)?.path ?? "mesh";
  const unreachable = mesh.error !== undefined && !(mesh.error instanceof Problem);
  const counts: Partial<Record<Section, number | undefined>> = { mesh: mesh.data?.problems.length, reports: mesh.data?.openReports };
  const [tone, connection] = mesh.error !== undefined ? ["bad", unreachable ? "Offline" : "Stale"] : mesh.data ? ["good", "Live"] : ["idle", "Connecting"];
  return (
    <div class="shell">
      <header class="side">
        <Brand />
        <nav aria-label="Console">
          {sections.map(({ path, name, icon }) => (
            <a key={path} href={`#/${path}`} aria-current={path === section ? "page" : undefined}>
              <svg
                class="icon"
                viewBox="0 0 24 24"
                fill="none"
                stroke="currentColor"
                stroke-width="1.8"
                stroke-linecap="round"
                stroke-linejoin="round"
                aria-hidden="true"
              >
                <path d={icon} />
              </svg>
              {name}{" "}
              {Boolean(counts[path]) && (
                <span class="nav-count">
                  {counts[path]}
                  <span class="hidden"> open</span>
                </span>
              )}
            </a>
          ))}
        </nav>
        <div class="account">
          <p class={`connection-state ${tone}`}>
            <span>
              {connection}
              {mesh.data && <span> · {mesh.data.node}</span>}
            </span>
          </p>
          <User id={session.user.user} name={session.user.name} />
          <button type="button" class="round quiet" aria-label="Sign out" title="Sign out" onClick={() => session.signOut()}>
            <Door />
          </button>
        </div>
      </header>
      <main class={unreachable ? "content stale" : "content"}>
        {unreachable && <Unreachable mesh={mesh} />}
        {screenOf(section, detail, mesh)}
      </main>
      <div class="toast" role="status">
        {toast && <p class="note">{toast}</p>}
      </div>
    </div>
  );
}

const othersOf = (mesh?: Mesh) => alternatives(mesh?.nodes ?? [], mesh?.node ?? "").slice(0, alternativesMax);

function screenOf(section: Section, detail: string, mesh: Polled<Mesh>): JSX.Element {
  switch (section) {
    case "mesh":
      return <MeshScreen polled={mesh} />;
    case "listening":
      return <ListeningScreen polled={mesh} code={detail} />;
    case "rooms":
      return detail ? <Room key={detail} id={detail} others={othersOf(mesh.data)} /> : <Rooms />;
    case "shows":
      return <Shows />;
    case "reports":
      return <Reports state={detail === "answered" ? "answered" : "open"} />;
    case "bans":
      return <Bans />;
    case "system":
      return <System polled={mesh} />;
    case "audit":
      return <Audit />;
  }
}

/** Unreachable says how old the data is, and offers to continue on another node with the same token and screen. */
function Unreachable({ mesh: { data, at } }: { mesh: Polled<Mesh> }): JSX.Element {
  const session = useSession();
  const others = othersOf(data);
  return (
    <div class="notice bad">
      <strong role="alert">{data?.node ?? "The node"} does not respond.</strong>{" "}
      {at !== undefined && `The data on this page is ${duration((session.clock.now - at) / 1000)} old. `}The console keeps trying.
      {others.length > 0 && (
        <div class="tools">
          {others.map(({ id, url }) => (
            <button key={id} type="button" class="plain slim" onClick={() => location.assign(session.linkAt(url))}>
              Continue on {id}
            </button>
          ))}
        </div>
      )}
    </div>
  );
}
