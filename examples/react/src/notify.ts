import { createContext, useContext, useState } from "react";

export interface Notice {
  text: string;
  error: boolean;
}

/** Notify provides the function that shows a notice. */
export const Notify = createContext<(notice: Notice) => void>(() => {});

/** useAction returns a function that runs a call and shows its error, and whether such a call is pending. */
export function useAction(): [run: (call: () => Promise<void>) => void, pending: boolean] {
  const notify = useContext(Notify);
  const [pending, setPending] = useState(false);
  const run = (call: () => Promise<void>) => {
    setPending(true);
    call()
      .catch((error: unknown) => {
        const cancelled = error instanceof DOMException && error.name === "AbortError"; // the user stopped listening
        if (!cancelled) notify({ text: describe(error), error: true });
      })
      .finally(() => setPending(false));
  };
  return [run, pending];
}

/** describe returns an error's message. It replaces the terse messages of the browser's microphone errors. */
export function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  switch (error.name) {
    case "NotAllowedError":
      return "Microphone access is blocked. Allow it in the browser's site settings and try again.";
    case "NotFoundError":
    case "OverconstrainedError":
      return "The audio device was not found. Connect it or choose another one.";
    case "NotReadableError":
      return "Another app is using the microphone.";
    default:
      return error.message;
  }
}
