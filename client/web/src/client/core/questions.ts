// The types of written questions and polls.

/** Whether listeners can write questions, and whether a host must approve them. */
export type QuestionPolicy = "off" | "manual" | "automatic";

/** Who may write questions, vote and ask to speak. "established" excludes new guests. */
export type Participation = "everyone" | "established" | "accounts";

/** AudiencePolicy is the part of a room's policy that concerns questions and votes. */
export interface AudiencePolicy {
  questions?: QuestionPolicy;
  participation?: Participation;
  /** For how many minutes a guest counts as new. The default is 10. */
  newGuestMinutes?: number;
}

export type QuestionStatus = "pending" | "approved" | "answered";

/** Question is a written question. Its text and name are plain text, not HTML. */
export interface Question {
  id: string;
  text: string;
  status: QuestionStatus;
  at: string;
  votes: number;
  /** Whether the user votes for it. */
  voted?: boolean;
  /** Whether the user asked it. */
  own?: boolean;
  /** Whether the name is hidden from listeners. */
  anonymous?: boolean;
  name?: string;
  /** Only hosts receive user and newGuest. */
  user?: string;
  newGuest?: boolean;
}

/** CurrentQuestion is the question that the host shows to everyone. It has no name if its author chose to hide it. */
export interface CurrentQuestion {
  id: string;
  text: string;
  name?: string;
  at: string;
}

/** Poll is a question from the host with a choice of answers. */
export interface Poll {
  id: number;
  text: string;
  options: string[];
  /** Whether everyone sees the counts while the poll is open. */
  live: boolean;
  /** The number of users who have voted. */
  votes: number;
  /** The votes for each option. They are absent while the results are hidden. */
  counts?: number[];
  openedAt: string;
  /** It is absent while the poll is open. */
  closedAt?: string;
  /** The index of the user's choice. Only the results of Questions.poll and Questions.voteInPoll have it. */
  choice?: number;
}

/** QuestionOptions selects a list of questions. */
export interface QuestionOptions {
  /** The default is "approved". Only hosts can list "pending". */
  status?: QuestionStatus;
  /** The default is "ranked", which is "top" with new questions mixed in. */
  order?: "ranked" | "top" | "newest" | "oldest";
  /** Part of the text or of the author's name. Only hosts can search. */
  search?: string;
  /** The page size, from 1 to 100. The default is 20. */
  limit?: number;
  /** The nextCursor of the previous page. */
  cursor?: string;
}

/** QuestionState is one page of a list of questions. */
export interface QuestionState {
  /** After a failure, the status is "failed" and the questions are the last known ones. The client keeps trying. */
  status: "loading" | "live" | "failed";
  questions: readonly Question[];
  /** The user's own questions, of any status. */
  own: readonly Question[];
  /** The length of each list. pending is 0 unless the user is a host. */
  counts: Record<QuestionStatus, number>;
  /** It is "" on the last page. */
  nextCursor: string;
}

/** Questions provides a room's written questions and polls. Its methods reject with a Problem if the node refuses. */
export interface Questions {
  /** watch calls listener with a list and whenever that changes, until the returned function is called. */
  watch(listener: (state: QuestionState) => void, options?: QuestionOptions): () => void;
  /** ask submits a question of up to 280 characters. anonymous hides the user's name from listeners, but not from hosts. */
  ask(text: string, options?: { anonymous?: boolean }): Promise<Question>;
  /** vote votes for a question, or withdraws the vote if up is false. */
  vote(id: string, up?: boolean): Promise<Question>;
  /** remove deletes a question. Listeners can remove only their own. */
  remove(id: string): Promise<void>;
  /** report reports a question to the operator. */
  report(id: string, reason: string, note?: string): Promise<{ id: string; room: string }>;
  /** voteInPoll chooses an option by its index. Only the first vote counts, and the result's choice names it. */
  voteInPoll(id: number, option: number): Promise<Poll>;
  /** poll returns a poll with the user's choice. */
  poll(id: number): Promise<Poll>;
  /** polls returns the room's polls, oldest first. */
  polls(): Promise<Poll[]>;
  /** approve, like the remaining methods, requires the host or co-host role. */
  approve(id: string): Promise<void>;
  /** show makes a question the current one, or hides the current one if id is null. */
  show(id: string | null): Promise<void>;
  /** invite invites a question's author to speak. */
  invite(id: string): Promise<void>;
  /** answer marks a question as answered, which adds a chapter to the replay. */
  answer(id: string): Promise<void>;
  /** openPoll starts a poll with two to six options. If live is false, the results appear when it closes. */
  openPoll(poll: { text: string; options: string[]; live?: boolean }): Promise<void>;
  closePoll(id: number): Promise<void>;
  /** hidePoll stops showing the closed poll. */
  hidePoll(): Promise<void>;
  removePoll(id: number): Promise<void>;
  /** csv returns all questions, or the results of all polls, as a file for spreadsheets. */
  csv(what: "questions" | "polls"): Promise<Blob>;
}
