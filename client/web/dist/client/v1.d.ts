/**
 * Options says how the user joins a room. Without a token or a name, the user listens anonymously if the node allows
 * it.
 */
export interface Options {
    /** token identifies the user. A function is called when the client connects, and again when the node rejects the token. */
    token?: string | (() => string | Promise<string>);
    /** name joins as a guest with this name, if the node accepts guests. The browser stays the same guest for the same name. */
    name?: string;
    /**
     * pin keeps the client on the node that the link names. The client then neither searches for a nearer node nor fails
     * over. It is meant for tests and probes.
     */
    pin?: boolean;
    /** saveData receives the room at about a third of the usual bitrate, in lower quality. See also Room.setSaveData. */
    saveData?: boolean;
    /** catchUp continues where the audio stopped after a gap of two seconds to a minute, and plays faster until it is live again. See RoomState.behind. */
    catchUp?: boolean;
    /** askBeforeUpload holds speech from an outage until Room.resolveUnsent is called. By default, it is added to the recording without asking. */
    askBeforeUpload?: boolean;
    /** noiseSuppression selects what removes noise from the microphone. The default is "model", and "browser" on phones and tablets. */
    noiseSuppression?: "model" | "browser" | "off";
    /** language is the initial audio language. The default is the link's lang parameter, or else the original. See Room.setLanguage. */
    language?: string;
    /** applyRole puts the user on stage if the token grants a role in this room. The default is true. */
    applyRole?: boolean;
    /** mediaSession shows the room and its controls on the lock screen during playback. The default is true. */
    mediaSession?: boolean;
    /** wakeLock keeps the screen on while the microphone is on, because a locked phone may cut it off. The default is true. */
    wakeLock?: boolean;
}
/** Device is a microphone or an audio output. */
export interface Device {
    /** "" is the system's default, which only some browsers list. */
    id: string;
    label: string;
}
/** Quality rates the user's own connection. It is "unknown" until the room plays, and "lost" while it reconnects. */
export type Quality = "unknown" | "good" | "poor" | "lost";
/** MicrophoneStatus is "asking" during the permission prompt, and "interrupted" while a phone call has the microphone. */
export type MicrophoneStatus = "off" | "asking" | "on" | "interrupted";
/** Person is a participant on stage. */
export interface Person {
    user: string;
    name: string;
    role: Role;
    /** Whether the person is muted or has no microphone connected. */
    muted: boolean;
    /** Whether the person is audible now, synchronized with playback. */
    speaking: boolean;
    /** Whether the connection that carries the person's microphone is poor. */
    poorConnection: boolean;
    /** Whether the participant is a bot. */
    bot: boolean;
    /** Whether the person cannot unmute until a moderator allows it. */
    silenced: boolean;
    /** Whether the person's name looks like that of a host or co-host. Show a warning next to it. */
    lookalike: boolean;
}
/** Channel is an interpretation channel. */
export interface Channel {
    /** A BCP 47 tag. */
    language: string;
    /** Whether an interpreter's microphone is connected and unmuted. Otherwise the channel carries the original. */
    onAir: boolean;
    /** The channel's interpreters who are on stage. */
    interpreters: readonly Person[];
}
/**
 * RoomState is an immutable snapshot of what a page needs to show a room. A change creates a new snapshot, in which the
 * unchanged objects and arrays keep their identity.
 */
export interface RoomState {
    /** The connection phase. It is "preview" until listen() is called. */
    phase: Phase;
    /** Why the room is unavailable to this user, or null if it is available. */
    gone: Gone | null;
    title: string;
    /** The participants on stage, host first. Interpreters are listed in channels instead. */
    people: readonly Person[];
    channels: readonly Channel[];
    /** The language of the selected channel, or "" for the original. */
    language: string;
    /** The language to which the user is assigned as an interpreter, or "". */
    interprets: string;
    listeners: number;
    /** Reaction counts for the last two seconds. */
    reactions: Partial<Record<Emoji, number>>;
    /** Pending requests to speak, in queue order. */
    asking: readonly {
        user: string;
        name: string;
        note: string;
        bot: boolean;
    }[];
    /** The connected bots, including those that only listen. Show a notice for each that receives separate voices. */
    bots: readonly {
        user: string;
        name: string;
        separateVoices: boolean;
    }[];
    /** The written question that the host shows to everyone. */
    question: CurrentQuestion | null;
    /** The poll that the host shows to everyone. */
    poll: Poll | null;
    /** The user's own ID, or null while the user is anonymous. */
    user: string | null;
    /** The user's own role. */
    role: Role;
    /** Whether the user's microphone is muted or absent. */
    muted: boolean;
    /** Whether the user is unmuted and a node forwards their audio. It turns false within 3 s after that stops. */
    live: boolean;
    /** What happens to the user's speech, live and in the recording. */
    voice: Voice;
    /** The seconds of speech from an outage that wait for Room.resolveUnsent. It is 0 without the option askBeforeUpload. */
    unsent: number;
    /**
     * Whether playback is waiting for a tap, because the browser blocks autoplay or the user paused playback, for example
     * by unplugging headphones. To resume, call listen() from a tap or click handler.
     */
    needsTap: boolean;
    /** The room plays a few seconds behind: as an HTTP stream because WebRTC is not available, or through a CDN because the mesh is full. */
    delayed: boolean;
    /** The user's position among the listeners who wait for a place in a full mesh, counted from 1. It is 0 if they are not waiting. */
    position: number;
    /** How many seconds playback is behind the live room while it catches up, or 0. */
    behind: number;
    /** While the user is on stage, how well the listeners hear the room. It is null until one of them has reported. */
    hearing: Hearing | null;
    quality: Quality;
    /** The ID of the selected microphone, or "" for the default. It returns to "" if the device is unplugged. */
    microphone: string;
    /** Whether the client holds the microphone. A muted microphone is still "on". */
    microphoneStatus: MicrophoneStatus;
    /** The ID of the selected audio output, or "" for the default. It returns to "" if the device is unplugged. */
    output: string;
    /** The node in use and its region; null until they are known. */
    node: string | null;
    region: string | null;
    /** The full response of GET /v1/rooms/{room}, or null until it has loaded. */
    room: View | null;
}
/** RoomEvents maps each event type of on() to its payload. */
export interface RoomEvents {
    /** The room's state has changed. */
    change: RoomState;
    /** One entry of the room's event log, as sent by GET /v1/rooms/{room}/events. */
    event: Change;
    /** A notification to show to the user. */
    news: News;
    /** A background operation has failed. */
    error: Error;
    /** The new value of Room.microphoneLevel, up to 20 times a second. */
    level: number;
    /** The results of microphones() and outputs() may have changed. */
    devices: undefined;
}
/**
 * Room is one user's session in one room. A call that stop() or close() cancels rejects with a DOMException named
 * "AbortError", which the caller does not have to handle.
 */
export interface Room {
    readonly id: string;
    /** api provides the remaining room operations, such as inviting, approving, muting and ending the room. */
    readonly api: RoomApi;
    /** questions provides written questions and polls. The current ones are in state. */
    readonly questions: Questions;
    /** state returns the same object until something changes. */
    readonly state: RoomState;
    /** track is the user's microphone track, or null. It is silent while muted. The client owns it, so do not stop it. */
    readonly track: MediaStreamTrack | null;
    /** microphoneLevel is the microphone's level from 0 to 1, even while muted. It is not in state because it changes so often. */
    readonly microphoneLevel: number;
    /** subscribe calls listener after state or track has changed, and returns a function that unsubscribes. It is bound to the room. */
    readonly subscribe: (listener: () => void) => () => void;
    /** on adds an event listener and returns a function that removes it. */
    on<Type extends keyof RoomEvents>(type: Type, listener: (value: RoomEvents[Type]) => void): () => void;
    /**
     * listen starts playback. Call it from a tap or click handler, because browsers block autoplay. It resolves when the
     * room is connected and rejects if the node refuses.
     */
    listen(): Promise<void>;
    /** stop stops playback and releases the microphone. State updates continue. */
    stop(): void;
    /** speak unmutes the microphone. The user must be on stage. The first call triggers the browser's permission prompt. */
    speak(): Promise<void>;
    /** mute mutes the microphone immediately. Call speak() to unmute. */
    mute(): Promise<void>;
    /** resolveUnsent adds the speech in state.unsent to the recording, or discards it. */
    resolveUnsent(add: boolean): void;
    /**
     * ask requests to speak. The optional note tells the host the topic. If the room has timed turns, unmuteAtTurn opens the microphone when
     * the user's turn begins. Set it only if you have told the user so.
     */
    ask(note?: string, options?: {
        unmuteAtTurn?: boolean;
    }): Promise<void>;
    react(emoji: Emoji): Promise<void>;
    /** setVolume sets the playback volume, from 0 to 1. Phones may ignore it in favour of their volume buttons. */
    setVolume(volume: number): void;
    /** goLive skips the audio that the user has missed. It does nothing unless state.behind is positive. */
    goLive(): void;
    /** diagnose returns why the user may not hear the room, and a code by which an operator finds their session. Call it after listen. */
    diagnose(): Promise<Diagnosis>;
    /** setSaveData changes the saveData option, also during playback. */
    setSaveData(saveData: boolean): void;
    /**
     * setLanguage selects an interpretation channel, also during playback; "" is the original. "es-MX" also matches "es".
     * The original plays until the room has a matching channel.
     */
    setLanguage(language: string): void;
    /** microphones lists the microphones. Browsers hide them until the user has allowed microphone access. */
    microphones(): Promise<Device[]>;
    /** outputs lists the audio outputs. The list is empty if the browser hides them or cannot select one. */
    outputs(): Promise<Device[]>;
    /** setMicrophone selects a microphone, also while speaking; "" is the default. If it rejects, the previous one stays selected. */
    setMicrophone(id: string): Promise<void>;
    /** setOutput selects an audio output, also during playback; "" is the default. If it rejects, the previous one stays selected. */
    setOutput(id: string): Promise<void>;
    /**
     * captions reads the room's captions and calls listener whenever they change. It works without listen(), and returns a
     * function that stops reading. The client fetches captions only while they are being read.
     */
    captions(listener: (state: CaptionState) => void, options?: CaptionOptions): () => void;
    /** close releases all connections and devices. A closed room cannot be used again. */
    close(): void;
}
/** connect subscribes to the room at a link. It needs no user gesture. No audio plays until listen() is called. */
export declare function connect(link: string | URL, options?: Options): Room;
/** What people may react with, in the order in which it is offered. The node takes no other. */
export declare const emojis: readonly ["👏", "❤️", "😂", "😮", "👍", "👎", "🎉", "💯"];
/** Problem is a refusal of the node, in its own words. */
export declare class Problem extends Error {
    readonly status: number;
    /** The last part of `type`, for example "forbidden" of "urn:rotunda:problem:forbidden"; "" when there is none. */
    readonly slug: string;
    /** Nodes to ask instead, the best first; none where the node names none. */
    readonly bases: readonly string[];
    /** The regions that the room is kept in, where the node stands outside of them. */
    readonly regions: readonly string[];
    /** How long the node asks not to be asked again, in ms; 0 where it does not say. */
    readonly after: number;
    /** Why somebody is banned, in the host's words; "" where they gave none. */
    readonly reason: string;
    /** The cause, if the problem type has several, such as "too-long", "floor-taken" or "locked". Otherwise it is "". */
    readonly code: string;
    /** The member of the request's body that is invalid, such as "title", or "". */
    field: string;
    /** The listener's position among those who wait for a place on the node, from 1. It is 0 if they are not in line. */
    position: number;
    /** The base URL of a CDN through which the listener can hear the room instead of waiting, or "". */
    cdn: string;
    /** The core nodes among bases. */
    cores: readonly string[];
    /** When a spent storage budget allows the request again, in ms since 1970. It is 0 for other problems. */
    retryAt: number;
    /** It is set if the user is banned from the mesh. */
    ban: Ban | undefined;
    constructor(status: number, message: string, slug?: string, bases?: readonly string[], regions?: readonly string[], after?: number, reason?: string, code?: string);
    /** full reports whether the node lives and has no place now: who waits gets in. */
    get full(): boolean;
    /**
     * final reports whether a retry cannot help. A room that is not live may be about to start, and a node that lags
     * behind the log may not know a new language yet.
     */
    get final(): boolean;
}
/**
 * RoomApi is what people do in one room, as far as the room's record keeps it or answers from it. Each call rejects as Api's do;
 * what it changed is seen on the feed.
 */
export declare class RoomApi {
    #private;
    /** send calls one of the room's routes and returns the response body. */
    send: <T>(...call: RoomCall) => Promise<T>;
    /** read gets one of the room's resources. The status is 304 if etag is still its tag. */
    read: (path: RoomPath, etag?: string) => Promise<Response>;
    end: () => Promise<void>;
    /** erase deletes what is known of a room that is over, for good. */
    erase: () => Promise<void>;
    start: () => Promise<void>;
    edit: (change: RoomDetails & {
        skipLater?: boolean;
    }) => Promise<void>;
    /** repeat sets the schedule of a recurring room, or stops the series. */
    repeat: (repeat: RoomDetails["repeat"]) => Promise<void>;
    /** recordSeries sets whether later occurrences are recorded. */
    recordSeries: (record: boolean) => Promise<void>;
    next: () => Promise<NextOccurrence>;
    revokeCaptionUrl: () => Promise<void>;
    muteAll: () => Promise<void>;
    lock: (locked: boolean) => Promise<void>;
    /** setRecorded has the room recorded, or not any more. */
    setRecorded: (on: boolean) => Promise<void>;
    /** agree lets one's own voice be recorded, or takes it out. */
    agree: (yes: boolean) => Promise<void>;
    /** keyToAgreement returns a token that only withdraws the user's consent, from any browser. */
    keyToAgreement: () => Promise<string>;
    /** downloadToken returns a token that opens only the recording's audio files, for an hour. */
    downloadToken: () => Promise<string>;
    /** attendance returns the attendance report of an ended room as a CSV file. */
    attendance: () => Promise<Blob>;
    /** recorded returns the index of the recording, or of one of its interpretation channels. */
    recorded: (language?: string) => Promise<Recorded>;
    /** editRecording trims it, names its chapters, or says who may hear it. */
    editRecording: (change: RecordingEdit) => Promise<void>;
    /** dropRecording deletes what was recorded, for good. */
    dropRecording: () => Promise<void>;
    refresh: () => Promise<void>;
    /** request asks to speak; note says what about, "" nothing. */
    request: (note: string) => Promise<void>;
    withdraw: () => Promise<void>;
    approve: (user: string) => Promise<void>;
    deny: (user: string, reason?: string) => Promise<void>;
    denyAll: () => Promise<void>;
    /** admit changes who can find and enter the room. */
    admit: (change: AdmissionEdit) => Promise<void>;
    /** openLink makes the link for speakers, and answers when: what tells it from the one before. */
    openLink: (key: string) => Promise<string>;
    closeLink: () => Promise<void>;
    takeLink: (key: string) => Promise<void>;
    invite: (user: string) => Promise<void>;
    accept: (user: string) => Promise<void>;
    /** decline says no to an invitation; of another's it takes it back. */
    decline: (user: string) => Promise<void>;
    setRole: (user: string, role: Role) => Promise<void>;
    mute: (user: string, reason?: string) => Promise<void>;
    /** unmute opens one's own microphone; nobody can open another's. */
    unmute: (self: string) => Promise<void>;
    /** warn and remove say what the person is called: the room knows no listeners' names. */
    warn: ({ user, name }: Named, reason: string, everybody: boolean) => Promise<void>;
    remove: ({ user, name }: Named, how: {
        ban: boolean;
        everywhere: boolean;
        reason: string;
    }) => Promise<void>;
    /** unban lets somebody in again. */
    unban: (user: string) => Promise<void>;
    /** addLanguage adds an interpretation channel. language is a BCP 47 tag. */
    addLanguage: (language: string) => Promise<void>;
    removeLanguage: (language: string) => Promise<void>;
    /** assignInterpreter invites a listener to interpret into a language, or moves a speaker to its channel. */
    assignInterpreter: (user: string, language: string) => Promise<void>;
    removeInterpreter: (user: string) => Promise<void>;
    pin: (url: string, note: string) => Promise<void>;
    approvePin: (pin: string) => Promise<void>;
    unpin: (pin: string) => Promise<void>;
    rotate: (turn: number) => Promise<void>;
    nextTurn: () => Promise<void>;
    extendTurn: (by: number) => Promise<void>;
    stopRotation: () => Promise<void>;
    react: (emoji: string) => Promise<void>;
    /** participants answers one page of who is in the room and whose name or bio holds the search. */
    participants(search: string, cursor: string): Promise<{
        people: Present[];
        next: string;
        complete: boolean;
    }>;
    /** record answers a page of the moderation record, the oldest first. */
    record(cursor: string): Promise<{
        events: Decision[];
        next: string;
    }>;
    /** bans returns a page of the room's bans, newest first. */
    bans(cursor: string): Promise<{
        bans: Banned[];
        next: string;
    }>;
    /** listeningTime returns the room's listener-minutes: the good ones, and the bad ones by cause. */
    listeningTime(): Promise<Record<"good" | "speaker" | "cascade" | "node" | "network", number> & {
        unknown?: number;
    }>;
    /**
     * excerpt returns about a minute of the recording from a time on, or null if there is nothing. language selects an interpretation
     * channel. If that has no audio, the result is the original.
     */
    excerpt(base: string, since: number, language?: string): Promise<Excerpt | null>;
}
export type Role = "listener" | "speaker" | "cohost" | "host";
/** Phase is what a person is told about the connection: one calm word for several lines. */
export type Phase = "preview" | "connecting" | "live" | "reconnecting" | "ended";
/** Why a room is unavailable. */
export type Gone = "unknown" | "erased" | "removed" | "banned";
export type Emoji = (typeof emojis)[number];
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
/**
 * Voice says what happens to the user's speech. The page's words, the microphone's track and the audio that is kept for the
 * recording all follow this one value.
 */
export type Voice = "off" | "muted" | "live" | "silent" | "connecting" | "unheard" | "kept";
/** Hearing counts how well a room's listeners have heard it in the last half minute. In a large room, the counts are estimates. */
export interface Hearing {
    /** The listeners whose clients report their playback. */
    listeners: number;
    /** Those of them who hear the room well. */
    well: number;
    /** The problem that the host should act on, if there is one, and how many listeners have it. */
    problem: HearingProblem | null;
    affected: number;
}
/** View is what everybody sees of a room: GET /v1/rooms/{room}, and the feed's snapshot. */
export interface View {
    id: string;
    seq: number;
    state: "scheduled" | "live" | "ended";
    title: string;
    ownTitle?: string;
    description?: string;
    rules?: string;
    mode?: string;
    tags?: string[];
    language?: string;
    regions?: string[];
    createdAt?: string;
    startedAt?: string | null;
    endedAt?: string | null;
    host: string;
    show?: string;
    showName?: string;
    standIn?: {
        for: string;
        role: "speaker" | "cohost";
    };
    home?: string;
    participants: Record<string, Participant>;
    requests: Record<string, SpeakRequest>;
    removed: Record<string, Removal>;
    moreBans?: number;
    policy?: {
        speakersMax?: number;
        requests?: Asking;
        reactions?: "everyone" | "stage" | "nobody";
        turnSeconds?: number;
        quality?: AudioQuality;
        floorLock?: boolean;
        loudnessCeiling?: "on" | "off";
    } & AudiencePolicy;
    askers?: string[];
    startsAt?: string | null;
    origin?: string;
    operatorEnd?: {
        reason?: string;
    };
    history?: Array<{
        seq: number;
        changed: string[];
    }>;
    cancelled?: boolean;
    repeat?: Repeat;
    series?: string;
    seriesRecorded?: boolean;
    queue?: Waiting;
    place?: number;
    rulesVersion?: number;
    locked?: boolean;
    raid?: {
        since: string;
    };
    heldUntil?: string | null;
    rotation?: Rotation;
    refreshed?: {
        at: string;
        joined: number;
    };
    visibility?: Visibility;
    wasPublic?: boolean;
    admission?: {
        signedIn: boolean;
        members: string[];
        link: string;
        retired?: boolean;
    };
    speakerLink?: {
        by: string;
        at: string;
    } | null;
    revoked?: Partial<Record<LinkKind, {
        user: string;
        name?: string;
        at: string;
        ban?: boolean;
    }>>;
    floor?: string;
    silenced?: string[];
    exempted?: string[];
    invitations: Record<string, {
        by: string;
        at: string;
    }>;
    pins: Record<string, Pin>;
    warnings: Record<string, Warning>;
    talk: Record<string, {
        name?: string;
        spokeSeconds: number;
        bot?: boolean;
    }>;
    bots?: Record<string, {
        name: string;
        separateVoices: boolean;
    }>;
    /** Set if the room has captions or is set up to receive them. */
    captions?: {
        languages: string[];
        recognizer: boolean;
        url: boolean;
        devices?: string;
        translations?: string[];
        recognizerProblem?: string;
        failingTranslations?: string[];
    };
    interpretation?: {
        languages: string[];
        interpreters: Record<string, string>;
    };
    questions?: {
        policy: QuestionPolicy;
        current?: CurrentQuestion;
    };
    poll?: Poll;
    polls?: number;
    listeners?: number;
    backstage?: {
        until: string;
    };
    handoff?: {
        room: string;
    };
    handoffRequests?: Record<string, HandoffRequest>;
    attendance?: {
        owner: string;
        ready: boolean;
    };
    totals?: {
        attended: number;
        spoke: number;
        reacted: number;
    };
    waits?: {
        waited: number;
        gaveUp: number;
        longestSeconds: number;
    };
    audience?: Heads[];
    recording?: {
        on: boolean;
        since: string;
        agreed: string[];
        cut?: boolean;
        access?: "public" | "private";
        owner?: string;
        ownerName?: string;
        shared?: boolean;
        suspended?: boolean;
        title?: string;
        description?: string;
        cuts?: Array<{
            from: string;
            until: string;
        }>;
        limited?: Record<string, string>;
    };
}
/** A change as the feed sends it. */
export interface Change {
    seq: number;
    type: string;
    by?: string;
    user?: string;
    reason?: string;
    patch?: Json;
}
/** Something that happened in the room and that a person is told, on the screen or by a screen reader. */
export type News = {
    is: "raised";
    name: string;
} | {
    is: "on-stage";
    name: string;
} | {
    is: "off-stage";
    name: string;
} | {
    is: "you-on-stage";
} | {
    is: "you-off-stage";
} | {
    is: "you-denied";
    reason: string;
} | {
    is: "you-muted";
    reason: string;
} | {
    is: "you-auto-muted";
    name?: string;
} | {
    is: "you-invited";
    language?: string;
} | {
    is: "you-interpret";
    language: string;
} | {
    is: "you-relieved";
    name: string;
} | {
    is: "language-removed";
    language: string;
} | {
    is: "you-role";
    role: Role;
} | {
    is: "you-warned";
    reason: string;
} | {
    is: "warned";
    name: string;
    reason: string;
} | {
    is: "your-turn";
    seconds: number;
} | {
    is: "your-turn-ends";
} | {
    is: "pin-proposed";
    name: string;
} | {
    is: "your-pin-declined";
} | {
    is: "link-revoked-by-ban";
} | {
    is: "link-revoked";
    link: LinkKind;
    name: string;
} | {
    is: "started";
} | {
    is: "locked";
} | {
    is: "unlocked";
} | {
    is: "recorded";
} | {
    is: "unrecorded";
} | {
    is: "refreshed";
    title: string;
} | {
    is: "retitled";
    title: string;
} | {
    is: "ended";
    next?: string;
} | {
    is: "mic-gone";
} | {
    is: "mic-away";
} | {
    is: "mic-usual";
} | {
    is: "mic-taken";
};
/** Questions provides a room's written questions and polls. Its methods reject with a Problem if the node refuses. */
export interface Questions {
    /** watch calls listener with a list and whenever that changes, until the returned function is called. */
    watch(listener: (state: QuestionState) => void, options?: QuestionOptions): () => void;
    /** ask submits a question of up to 280 characters. anonymous hides the user's name from listeners, but not from hosts. */
    ask(text: string, options?: {
        anonymous?: boolean;
    }): Promise<Question>;
    /** vote votes for a question, or withdraws the vote if up is false. */
    vote(id: string, up?: boolean): Promise<Question>;
    /** remove deletes a question. Listeners can remove only their own. */
    remove(id: string): Promise<void>;
    /** report reports a question to the operator. */
    report(id: string, reason: string, note?: string): Promise<{
        id: string;
        room: string;
    }>;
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
    openPoll(poll: {
        text: string;
        options: string[];
        live?: boolean;
    }): Promise<void>;
    closePoll(id: number): Promise<void>;
    /** hidePoll stops showing the closed poll. */
    hidePoll(): Promise<void>;
    removePoll(id: number): Promise<void>;
    /** csv returns all questions, or the results of all polls, as a file for spreadsheets. */
    csv(what: "questions" | "polls"): Promise<Blob>;
}
/** Diagnosis is the answer to "Can't hear?". */
export interface Diagnosis {
    /**
     * muted means that nobody on stage is unmuted, quiet that nobody is speaking, and good that the audio arrives and plays. unreachable means
     * that no node answers, full that the user waits for a place, and unknown that the audio was interrupted without evidence of a cause.
     */
    verdict: "good" | "muted" | "quiet" | "full" | "unreachable" | "unknown" | HearingProblem;
    /** The code by which an operator finds the session, or "" if reports are off, a speaker has sent none, or an anonymous listener has no WHEP session. */
    code: string;
    /** A few lines in English for a support request. */
    details: string;
}
/** CaptionState is an immutable snapshot of a room's captions in one language. Unchanged lines keep their identity. */
export interface CaptionState {
    /** The status is "idle" while there is no stream to read, for example before the room's first line and after its end. */
    status: "idle" | "connecting" | "live" | "reconnecting" | "failed";
    /** The selected language, or "" if the room has no captions yet. A line that has no translation is in its own language. */
    language: string;
    /** The most recent lines, oldest first. */
    lines: readonly Caption[];
    /** Set while the mesh's recognizer produces no lines, or while its translation into the selected language fails. */
    problem?: "recognizer" | "translation";
}
/** CaptionOptions selects the captions to read. */
export interface CaptionOptions {
    /**
     * The preferred languages, best first. The default is the browser's list. If the room has none of them, the client
     * uses the room's own language, or else its first caption language.
     */
    languages?: readonly string[];
}
/** Ban is the operator's reason for a ban from the mesh, and an https: or mailto: URL for an appeal. Either may be "". */
export interface Ban {
    reason: string;
    contact: string;
}
export type RoomCall = [method: string, path: string, body?: unknown];
export type RoomPath = string;
/** The scheduled or live occurrence that follows an ended room. pending is true while it is being created. */
export interface NextOccurrence {
    next?: {
        id: string;
        state: "scheduled" | "live";
        title: string;
        startsAt: string;
    };
    pending: boolean;
}
/** Somebody and what they are called. */
export interface Named {
    user: string;
    name: string;
}
/** Somebody on the list of who is in a room. */
export interface Present {
    user: string;
    name: string;
    role: Role;
    muted: boolean;
    bot?: boolean;
    bio?: string;
    avatar?: string;
}
/** An entry of the moderation record. */
export interface Decision {
    seq: number;
    at: string;
    by?: string;
    type: string;
    user?: string;
    users?: string[];
    name?: string;
    byName?: string;
    hold?: boolean;
    role?: Role;
    ban?: boolean;
    title?: string;
    policy?: Record<string, unknown>;
    url?: string;
    language?: string;
    reason?: string;
    note?: string;
}
/** HearingProblem says why listeners hear badly: a speaker's connection, the service, their own networks, or playback that waits for a tap. */
export type HearingProblem = "speaker" | "mesh" | "network" | "blocked";
/** Somebody on stage. */
export interface Participant {
    name: string;
    role: Role;
    muted: boolean;
    ssrc: number;
    live: boolean;
    node?: string;
    since?: string;
    lost?: string;
    away?: string | null;
    bot?: boolean;
    avatar?: string;
    silenced?: boolean;
    exempt?: boolean;
    captioned?: boolean;
    lookalike?: boolean;
}
/** Somebody who asks to speak. */
export interface SpeakRequest {
    name: string;
    at: string;
    order: number;
    note?: string;
    bot?: boolean;
    newGuest?: boolean;
    avatar?: string;
    lookalike?: boolean;
    bannedName?: boolean;
    bannedNetwork?: boolean;
}
/** Somebody who was removed. */
export interface Removal {
    at: string;
    ban: boolean;
    reason?: string;
    name?: string;
}
/** Who may ask to speak. */
export type Asking = "everyone" | "list" | "invited" | "closed";
/** AudioQuality selects the bitrate of a room's audio. */
export type AudioQuality = "economy" | "standard" | "studio";
/** The schedule of a recurring room. */
export interface Repeat {
    rule: RepeatRule;
    timeZone: string;
    localTime: string;
    day?: number;
    host: string;
}
/** How many ask to speak, and what is known of how long that takes. */
export interface Waiting {
    waiting: number;
    eachSeconds?: number | null;
    since?: string | null;
    nextAt?: string | null;
}
/** How people take turns, and whose turn it is. */
export interface Rotation {
    turnSeconds: number;
    warnSeconds: number;
    user: string;
    began: string | null;
    until: string | null;
    warned: boolean;
}
/** Who can find and enter a room. */
export type Visibility = "public" | "unlisted" | "private";
/** A link or URL that is valid only while its creator is a host or co-host. */
export type LinkKind = "invitationLink" | "speakerLink" | "captionUrl";
/** A link that the room shows, or that waits for a host. */
export interface Pin {
    url: string;
    note: string;
    user: string;
    name: string;
    at: string;
    approved: boolean;
    place: number;
}
/** What somebody was warned of. */
export interface Warning {
    count: number;
    reason: string;
    public: boolean;
    name?: string;
}
/** Another host's request to send their listeners to this room. */
export interface HandoffRequest {
    user: string;
    name: string;
    title?: string;
    listeners: number;
    status: "pending" | "accepted" | "declined" | "expired";
    until: string;
}
/** Heads is how many listened at a time. */
export interface Heads {
    at: string;
    listeners: number;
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
/** Caption is one line of a room's captions. */
export interface Caption {
    /** Identifies the line. It stays the same while the text changes. */
    id: string;
    /** The line's language, as a BCP 47 tag. */
    lang: string;
    /** The value for the dir attribute of the element that shows the line. */
    dir: "rtl" | "auto";
    /** The speaker's user ID, or "" if it is unknown. */
    speaker: string;
    /** The speaker's name, or "" if it is unknown. */
    name: string;
    /** Plain text. Never render it as HTML. */
    text: string;
    /** False while the line is in progress. */
    final: boolean;
    /** Whether a machine produced the line. Label such lines. */
    machine: boolean;
    /** When the speech began, in RFC 3339 format. */
    start: string;
    /** When the speech ended, in RFC 3339 format. */
    end: string;
    /** Set if the line is a machine translation, which has replaced this original. Label such lines. */
    original?: Pick<Caption, "lang" | "dir" | "text" | "machine">;
}
/** What a room is made of, or changed to. */
export interface RoomDetails {
    titleScope?: "room" | "chapter";
    title?: string;
    description?: string;
    rules?: string;
    mode?: string;
    tags?: string[];
    language?: string;
    startsAt?: string;
    repeat?: Pick<Repeat, "rule" | "timeZone">;
    show?: string;
    askers?: string[];
    policy?: {
        requests?: Asking;
        turnSeconds?: number;
        quality?: AudioQuality;
        loudnessCeiling?: "on" | "off";
    } & AudiencePolicy;
    regions?: string[];
    visibility?: Visibility;
    admission?: Omit<AdmissionEdit, "visibility">;
}
/** The metadata of a recording, as returned by a node. */
export interface Recorded {
    began: string;
    duration: number;
    size?: number;
    expires?: string;
    access: Access;
    cut: boolean;
    chapters: Chapter[];
    /** All chapters, including those outside the trim. Only the owner receives them. */
    allChapters?: ChapterName[];
    /** The show notes, in Markdown. */
    notes?: string;
    pauses: Span[];
    /**
     * The silences and cuts that were removed, in file order. Each entry means that `length` seconds were removed at position
     * `at`.
     */
    skips?: {
        at: number;
        length: number;
    }[];
    /** False if parts are missing because a node is unreachable. */
    complete?: boolean;
    /** Whether the node can make MP3 files. */
    mp3?: boolean;
    /** Whether the node has the MP3 file already. */
    mp3Ready?: boolean;
    /** The periods that no node recorded. */
    gaps?: ReadonlyArray<{
        from: string;
        until: string;
    }>;
    /** The interpretation channels that have recorded audio. */
    languages?: string[];
    /** The passages that speakers uploaded after an outage. Only the owner receives them. */
    uploads?: ReadonlyArray<{
        id: string;
        user: string;
        name?: string;
        from: number;
        length: number;
        dropped: boolean;
    }>;
    turns: Turn[];
}
/** A host's edit of a recording. All times are wall-clock times. */
export interface RecordingEdit {
    begins?: string;
    ends?: string;
    whole?: boolean;
    access?: Access;
    chapters?: ChapterName[];
    dropUploads?: string[];
    restoreUploads?: string[];
    addCuts?: Cut[];
    removeCuts?: Cut[];
    title?: string;
    description?: string;
}
/** A change of who can find and enter a room. An empty key revokes the invitation link. */
export interface AdmissionEdit {
    visibility?: Visibility;
    signedIn?: boolean;
    members?: string[];
    key?: string;
}
/** A user who is banned from a room. */
export type Banned = Omit<Removal, "ban"> & {
    user: string;
};
/** Excerpt is about a minute of a recording. Its long pauses are shortened. Times are in milliseconds, by the node's clock. */
export interface Excerpt {
    ogg: Uint8Array;
    from: number;
    /** The start of the next excerpt. */
    until: number;
}
/** AudiencePolicy is the part of a room's policy that concerns questions and votes. */
export interface AudiencePolicy {
    questions?: QuestionPolicy;
    participation?: Participation;
    /** For how many minutes a guest counts as new. The default is 10. */
    newGuestMinutes?: number;
}
/** The interval between the occurrences of a recurring room. */
export type RepeatRule = "daily" | "weekly" | "biweekly" | "monthly";
/** Whether listeners can write questions, and whether a host must approve them. */
export type QuestionPolicy = "off" | "manual" | "automatic";
/** A JSON value. */
export type Json = null | boolean | number | string | Json[] | {
    [key: string]: Json;
};
export type QuestionStatus = "pending" | "approved" | "answered";
/** Who may play a recording: anyone with the link, everyone, or only its owner. */
export type Access = "link" | "public" | "private";
export interface Chapter extends ChapterName {
    from: number;
}
export interface ChapterName {
    at: string;
    title: string;
}
/** A time range of a recording, in seconds from its start. */
export interface Span {
    from: number;
    until: number;
}
/** A time range in which one person talks. */
export interface Turn extends Span {
    user: string;
    name?: string;
}
/** A passage that the owner has cut from a recording, in wall-clock times. */
export interface Cut {
    from: string;
    until: string;
}
/** Who may write questions, vote and ask to speak. "established" excludes new guests. */
export type Participation = "everyone" | "established" | "accounts";
export {};
