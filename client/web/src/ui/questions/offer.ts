import type { View } from "../../client/core/view.ts";

/** offersQuestions reports whether a listener's first question would switch written questions on. It follows the rule in control/room. */
export function offersQuestions({ policy, mode, state, raid }: View): boolean {
  return !policy?.questions && mode !== "qa" && policy?.requests === "everyone" && state === "live" && !raid;
}

/** acceptsQuestions reports whether a listener can write a question. */
export function acceptsQuestions(view: View): boolean {
  return (view.questions?.policy ?? "off") !== "off" || offersQuestions(view);
}
