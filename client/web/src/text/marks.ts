/**
 * nameMark surrounds the names in a message, so that the page can keep them from the browser's translator. It is a
 * noncharacter, which Unicode reserves for such internal use.
 */
export const nameMark = "\ufdd0";

/** withoutMarks returns a message as plain text. */
export const withoutMarks = (message: string): string => message.replaceAll(nameMark, "");

/** marked returns a name with marks around it, for use in a message. */
export const marked = (name: string): string => nameMark + withoutMarks(name) + nameMark;
