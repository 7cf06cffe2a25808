interface Details {
  link: string;
  name: string;
}

interface Props {
  details: Details;
  onChange: (details: Details) => void;
  onSubmit: () => void;
}

/** JoinForm asks for a room's link. A real app gets the link and the user's token from its backend instead. */
export function JoinForm({ details, onChange, onSubmit }: Props) {
  const hasToken = /[#?&]token=/.test(details.link);
  return (
    <main className="centered">
      <form
        className="card"
        onSubmit={(event) => {
          event.preventDefault();
          onSubmit();
        }}
      >
        <h1>Join a room</h1>
        <p className="hint">Paste a room's link. To join as the host, use a link that contains the host's token.</p>
        <label>
          Room link
          <input name="link" type="url" required placeholder="https://audio.example.org/r/…" value={details.link} onChange={(event) => onChange({ ...details, link: event.target.value })} />
        </label>
        {!hasToken && (
          <label>
            Your name
            <input name="name" required maxLength={64} autoComplete="name" value={details.name} onChange={(event) => onChange({ ...details, name: event.target.value })} />
          </label>
        )}
        <button className="primary">Join</button>
      </form>
    </main>
  );
}
