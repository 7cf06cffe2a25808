import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { KnownUser } from "../client/core/operator.ts";
import { marked } from "../text/marks.ts";
import { useSession } from "./hooks.ts";
import { Badge, Dialog, Field, User } from "./parts.tsx";
import { userSearch } from "./search.ts";
import { explain } from "./session.ts";

/** The syntax of a user ID. Many names have it too. */
const userId = /^[\w.:-]{1,64}$/;

/** Chosen is the operator's choice. unknown is set for an ID that the search did not find. */
type Chosen = { user: KnownUser; unknown: boolean };

interface Props {
  title: string;
  verb: "Ban" | "Appoint";
  /** confirm returns the dialog that follows the choice. */
  confirm: (chosen: Chosen) => JSX.Element;
  close: () => void;
}

/** FindUserDialog lets the operator choose a user by name or by ID. */
export function FindUserDialog({ title, verb, confirm, close }: Props): JSX.Element {
  const session = useSession();
  const [draft, setDraft] = useState("");
  const [result, setResult] = useState<{ text: string; users?: KnownUser[]; status: string }>();
  const [chosen, choose] = useState<Chosen>();
  if (chosen) return confirm(chosen);
  const text = userSearch(draft);
  const find = async (event: Event) => {
    event.preventDefault();
    if (text === "") return setResult({ text, status: "Enter a name or a user ID." });
    setResult({ text, status: "Searching…" });
    const finish = (status: string, users: KnownUser[]) => setResult((last) => (last?.text === text ? { text, status, users } : last));
    try {
      const { users, complete } = await session.api.findUsers(text);
      const status = users.length === 0 ? "No user with this name or ID was found." : "Choose the user. Names are not unique.";
      finish(complete ? status : `${status} The list may be incomplete.`, users);
    } catch (error) {
      session.failed(error);
      finish(explain(error), []);
    }
  };
  const { users, status = "" } = result?.text === text ? result : {};
  return (
    <Dialog title={title} close={close}>
      <form class="form" onSubmit={(event) => void find(event)}>
        <Field label="Name or user ID" value={draft} change={setDraft} />
        <p class="soft" role="status">
          {status}
        </p>
        {users && users.length > 0 && (
          <ul class="found-users">
            {users.map((user) => (
              <FoundUser key={user.user} user={user} verb={verb} choose={() => choose({ user, unknown: false })} />
            ))}
          </ul>
        )}
        <div class="actions">
          {users && userId.test(text) && !users.some(({ user }) => user === text) && (
            <button type="button" class="plain" onClick={() => choose({ user: { user: text, name: "" }, unknown: true })}>
              Use as an ID…
            </button>
          )}
          <button type="submit" class="primary">
            Find
          </button>
        </div>
      </form>
    </Dialog>
  );
}

function FoundUser({ user: { user, name, banned, roomTitle }, verb, choose }: { user: KnownUser; verb: string; choose: () => void }): JSX.Element {
  const me = useSession().user.user;
  return (
    <li>
      <div>
        <User id={user} name={name} />
        {roomTitle && (
          <span class="sub">
            In <bdi>{roomTitle}</bdi>
          </span>
        )}
      </div>
      {banned ? (
        <Badge tone="bad">Banned</Badge>
      ) : user === me && verb === "Ban" ? (
        <span class="soft">You cannot ban yourself.</span>
      ) : (
        <button type="button" class="plain slim" onClick={choose}>
          {verb}
          <span class="hidden"> {marked(`${name} ${user}`)}</span>…
        </button>
      )}
    </li>
  );
}
