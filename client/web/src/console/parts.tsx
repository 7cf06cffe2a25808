// Components that several screens share.
import type { ComponentChildren, JSX } from "preact";
import { useEffect, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { initials, tint } from "../client/core/person.ts";
import { Problem } from "../client/core/problem.ts";
import { Cross } from "../ui/shared/icons.tsx";
import { LiveRelay } from "../ui/shared/live-relay.tsx";
import { absolute, duration, percent, relative } from "./format.ts";
import type { Tone } from "./health.ts";
import type { Polled } from "./hooks.ts";
import { useSession } from "./hooks.ts";
import { explain } from "./session.ts";

/** The service's name, which the node writes into the page's title. */
export const brand = document.title;

/** Screen is a page of the console. It moves the focus to its heading, so that screen readers announce the navigation. */
export function Screen({
  title,
  lead,
  back,
  tools,
  children,
}: {
  title: string;
  lead?: ComponentChildren;
  back?: ComponentChildren;
  tools?: ComponentChildren;
  children: ComponentChildren;
}): JSX.Element {
  const heading = useRef<HTMLHeadingElement>(null);
  useLayoutEffect(() => {
    heading.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, []);
  useEffect(() => {
    document.title = `${title} · ${brand} console`;
  }, [title]);
  return (
    <>
      <div class="screen-head">
        <div>
          {back}
          <h1 ref={heading} tabIndex={-1}>
            <bdi>{title}</bdi>
          </h1>
          {lead && <p class="soft">{lead}</p>}
        </div>
        {tools && <div class="tools">{tools}</div>}
      </div>
      {children}
    </>
  );
}

export function Panel({ title, tools, children }: { title: string; tools?: ComponentChildren; children: ComponentChildren }): JSX.Element {
  const id = useId();
  return (
    <section class="panel" aria-labelledby={id}>
      <div class="panel-head">
        <h2 id={id}>{title}</h2>
        {tools}
      </div>
      {children}
    </section>
  );
}

/** Loaded renders polled data, or its loading or error state. It marks data as stale if the last refresh failed. */
export function Loaded<T>({ polled, what, children }: { polled: Polled<T>; what: string; children: (data: T) => ComponentChildren }): JSX.Element {
  const { clock } = useSession();
  const { data, at = 0, error } = polled;
  if (data === undefined && error === undefined) {
    return (
      <div class="loading" role="status">
        <span class="hidden">Loading {what}…</span>
        <i /> <i /> <i />
      </div>
    );
  }
  if (data === undefined) {
    const final = error instanceof Problem && error.final;
    return (
      <div role="alert">
        <Empty title={`Could not load ${what}`}>
          {explain(error)}
          {final ? "" : " The console keeps trying."}
        </Empty>
      </div>
    );
  }
  return (
    <>
      {error !== undefined && (
        <p class="notice warn refresh-failed">
          <span role="alert">
            Could not refresh {what}. {explain(error)}
          </span>{" "}
          This data is {duration((clock.now - at) / 1000)} old.
        </p>
      )}
      {children(data)}
    </>
  );
}

export function Empty({ title, children }: { title: string; children?: ComponentChildren }): JSX.Element {
  return (
    <div class="empty">
      <strong>{title}</strong>
      {children && <p class="soft">{children}</p>}
    </div>
  );
}

export function Badge({ tone, children }: { tone: Tone; children: ComponentChildren }): JSX.Element {
  return <span class={`pill ${tone}`}>{children}</span>;
}

export interface Stat {
  label: string;
  value: string;
  note?: string;
  tone?: Tone | undefined;
}

/** Stats is a row of headline figures. */
export function Stats({ items }: { items: Stat[] }): JSX.Element {
  return (
    <dl class="stats">
      {items.map(({ label, value, note, tone }) => (
        <div key={label} class={tone}>
          <dt>{label}</dt>
          <dd>
            {value} {note && <small>{note}</small>}
          </dd>
        </div>
      ))}
    </dl>
  );
}

/** Facts is a list of labelled values. It omits those that are empty. */
export function Facts({ items }: { items: Record<string, ComponentChildren> }): JSX.Element {
  return (
    <dl class="facts">
      {Object.entries(items)
        .filter(([, value]) => Boolean(value))
        .map(([label, value]) => (
          <div key={label}>
            <dt>{label}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}

/** Meter shows a share from 0 to 1 as a bar and a percentage. */
export function Meter({ share, tone }: { share: number; tone: Tone }): JSX.Element {
  return (
    <span class={`meter ${tone}`}>
      <span class="meter-track">
        <span style={{ inlineSize: percent(Math.min(share, 1)) }} />
      </span>
      <span class="meter-value">{percent(share)}</span>
    </span>
  );
}

export function Time({ at }: { at: string }): JSX.Element {
  const { clock } = useSession();
  return (
    <time dateTime={at} title={absolute(at)}>
      {relative(at, clock.now)}
    </time>
  );
}

/** User shows a user's name and ID. Names are not unique, so the ID is always visible. */
export function User({ id, name }: { id: string; name?: string | undefined }): JSX.Element {
  return (
    <span class="user">
      <span class={`avatar small tint-${tint(id)}`} aria-hidden="true">
        {initials(name || id)}
      </span>
      <span>
        <bdi translate={false}>{name || id}</bdi>
        {name && name !== id && <code>{id}</code>}
      </span>
    </span>
  );
}

/** RoomLink links to a room's screen. Titles are not unique, so the ID is always visible. */
export function RoomLink({ id, title, detail }: { id: string; title?: string | undefined; detail?: string | undefined }): JSX.Element {
  return (
    <>
      <a class="room-link" href={`#/rooms/${id}`}>
        <bdi>{title || id}</bdi>
      </a>
      <span class="sub">{[title && id, detail].filter(Boolean).join(" · ")}</span>
    </>
  );
}

export interface Column<Row> {
  name: string;
  cell: (row: Row) => ComponentChildren;
  /** Numbers are aligned to the end, text gets its own line on a narrow screen, and actions have no visible heading. */
  kind?: "number" | "text" | "actions";
}

/** Table shows rows in columns. On a narrow screen, each row becomes a block of labelled values. The first column names the row. */
export function Table<Row>({
  label,
  columns,
  rows,
  id,
}: {
  label: string;
  columns: Array<Column<Row>>;
  rows: readonly Row[];
  id: (row: Row, index: number) => string;
}): JSX.Element {
  return (
    <table class="table" aria-label={label}>
      <thead>
        <tr>
          {columns.map(({ name, kind }) => (
            <th key={name} scope="col" data-kind={kind}>
              {kind === "actions" ? <span class="hidden">{name}</span> : name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, index) => (
          <tr key={id(row, index)}>
            {columns.map(({ name, cell, kind }, i) =>
              i === 0 ? (
                <th key={name} scope="row">
                  {cell(row)}
                </th>
              ) : (
                <td key={name} data-kind={kind} data-label={name}>
                  {cell(row)}
                </td>
              ),
            )}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** Search is a text field that filters a list. */
export function Search({ label, value, change }: { label: string; value: string; change: (value: string) => void }): JSX.Element {
  return <input class="search" type="search" aria-label={label} placeholder={label} value={value} onInput={(event) => change(event.currentTarget.value)} />;
}

/** Dialog is a modal dialog. It returns the focus to the control that opened it, or to the heading if that control is gone. */
export function Dialog({ title, close, children }: { title: ComponentChildren; close: () => void; children: ComponentChildren }): JSX.Element {
  const element = useRef<HTMLDialogElement>(null);
  const mounted = useRef(true);
  const id = useId();
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    dialog?.querySelector<HTMLElement>(".field :is(input, textarea)")?.focus();
    return () => {
      mounted.current = false;
      dialog?.close();
      if (document.activeElement === document.body) document.querySelector("h1")?.focus({ preventScroll: true });
    };
  }, []);
  const cancel = (event: Event) => {
    event.preventDefault();
    close();
  };
  return (
    <dialog ref={element} class="sheet" aria-labelledby={id} onCancel={cancel} onClose={() => mounted.current && close()}>
      <div class="sheet-body">
        <div class="sheet-head">
          <h2 id={id}>{title}</h2>
          <button type="button" class="round quiet" aria-label="Close" onClick={close}>
            <Cross />
          </button>
        </div>
        {children}
      </div>
      <LiveRelay />
    </dialog>
  );
}

/**
 * ActionDialog asks for confirmation and then calls run, which resolves to the message that announces the result. If run
 * fails, the dialog stays open and shows the error. discard drops the form's draft after success or Cancel.
 */
export function ActionDialog({
  title,
  confirm,
  dismiss = "Cancel",
  danger = false,
  run,
  discard,
  close,
  children,
}: {
  title: ComponentChildren;
  confirm: string;
  dismiss?: string;
  danger?: boolean;
  run: () => Promise<string>;
  discard?: () => void;
  close: () => void;
  children: ComponentChildren;
}): JSX.Element {
  const session = useSession();
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState("");
  const finish = () => {
    discard?.();
    close();
  };
  const submit = async (event: Event) => {
    event.preventDefault();
    if (busy) return;
    setBusy(true);
    setError("");
    try {
      session.done(await run());
      finish();
    } catch (failure) {
      session.failed(failure);
      setError(failure instanceof Problem ? explain(failure) : "The node did not respond, so the action may or may not have been applied.");
      setBusy(false);
    }
  };
  return (
    <Dialog title={title} close={close}>
      <form class="form" onSubmit={(event) => void submit(event)}>
        {children}
        {error && (
          <p class="notice bad" role="alert">
            {error}
          </p>
        )}
        <div class="actions">
          <button type="button" class="plain" onClick={finish}>
            {dismiss}
          </button>
          <button type="submit" class={danger ? "danger" : "primary"} aria-disabled={busy}>
            {busy ? "Working…" : confirm}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

/** The API accepts reasons and answers of this many characters. */
const lineMax = 280;

/** Field is a labelled input for one line of text. */
export function Field({ label, value, change }: { label: string; value: string; change: (value: string) => void }): JSX.Element {
  return (
    <label class="field">
      <span>{label}</span>
      <input dir="auto" autocomplete="off" maxLength={lineMax} value={value} onInput={(event) => change(event.currentTarget.value)} />
    </label>
  );
}
