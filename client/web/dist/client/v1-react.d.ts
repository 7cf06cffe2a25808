import type { CaptionOptions, CaptionState, Device, Options, Poll, QuestionOptions, QuestionState, Room, RoomEvents, RoomState } from "./v1.js";
/** RoomConnection is the result of useRoom. */
export interface RoomConnection {
    /** The room. It is null on a server, during the first render for a link, without a link, and if the link is invalid. */
    room: Room | null;
    /** Why the room could not be loaded, for example because the link or the token is invalid. Otherwise it is null. */
    error: Error | null;
}
/** AudioDevices is the result of useDevices. */
export interface AudioDevices {
    microphones: readonly Device[];
    /** The list is empty in browsers that cannot choose an output. */
    outputs: readonly Device[];
}
/** PollState is the result of usePoll. */
export interface PollState {
    /** The poll that the host shows, or null. */
    poll: Poll | null;
    /** The index of the option that the user chose, or null. */
    choice: number | null;
    /** vote chooses an option by its index. It rejects if the node refuses. */
    vote(option: number): Promise<void>;
}
/**
 * useRoom connects to a room while the component is mounted. It does not connect if link is null or undefined.
 *
 * It closes the room and connects again when the link or an option's value changes. However, saveData and language
 * apply to the open connection, and a token function may change on every render, in which case the latest is called.
 */
export declare function useRoom(link: string | URL | null | undefined, options?: Options): RoomConnection;
/**
 * useRoomState returns the room's state, or the part of it that select returns, and renders the component again when
 * that changes. Arrays and plain objects are compared shallowly. Without a room, the state is that of an empty room.
 */
export declare function useRoomState(room: Room | null): RoomState;
export declare function useRoomState<Selected>(room: Room | null, select: (state: RoomState) => Selected): Selected;
/** useRoomEvent calls listener for each event of a type while the component is mounted. listener may change on every render. */
export declare function useRoomEvent<Type extends keyof RoomEvents>(room: Room | null, type: Type, listener: (value: RoomEvents[Type]) => void): void;
/**
 * useLevel returns the level of the user's microphone, from 0 to 1. It renders the component up to 20 times a second,
 * so call it in a small component of its own.
 */
export declare function useLevel(room: Room | null): number;
/**
 * useDevices returns the audio devices. It updates them when a device is added or removed, and when the microphone
 * opens, because browsers hide the devices until the user allows microphone access.
 */
export declare function useDevices(room: Room | null): AudioDevices;
/**
 * useCaptions returns the room's captions, and reads them while the component is mounted. If room is null, it reads
 * nothing. The options may be a new object on every render.
 */
export declare function useCaptions(room: Room | null, options?: CaptionOptions): CaptionState;
/** useQuestions returns a list of the room's written questions, and keeps it up to date while the component is mounted. */
export declare function useQuestions(room: Room | null, options?: QuestionOptions): QuestionState;
/** usePoll returns the current poll and the user's vote in it, which survives a reload. */
export declare function usePoll(room: Room | null): PollState;
