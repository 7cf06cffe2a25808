import { icon } from "./icons.tsx";

// Icons that only the menu uses. They are not in icons.tsx because that file is part of the first load.

export const Ban = icon("M12 3.5a8.5 8.5 0 1 1 0 17 8.5 8.5 0 0 1 0-17Z", "M6 6l12 12");
export const Bars = icon("M5 6.5h14", "M5 12h9", "M5 17.5h5");
export const Book = icon("M6 4h12v16H6z", "M9 8.5h6", "M9 12h6", "M9 15.5h3");
export const History = icon("M4.5 12a7.5 7.5 0 1 0 2.3-5.4", "M4.5 4v4h4", "M12 8v4.5l3 1.5");
export const Link = icon("M10 14a4 4 0 0 0 5.7 0l3-3A4 4 0 0 0 13 5.3l-1 1", "M14 10a4 4 0 0 0-5.7 0l-3 3A4 4 0 0 0 11 18.7l1-1");
export const Megaphone = icon("M4 10v4h3l9 4.5v-13L7 10Z", "M19 10v4", "M8 14.5l1 5");
export const People = icon("M9.5 5a3 3 0 1 1 0 6 3 3 0 0 1 0-6Z", "M3.5 19a6 5 0 0 1 12 0", "M16 5.5a3 3 0 0 1 0 5", "M18 14.5a5 5 0 0 1 2.5 4.5");
export const Person = icon("M12 4.5a3.5 3.5 0 1 1 0 7 3.5 3.5 0 0 1 0-7Z", "M5 20a7 5.5 0 0 1 14 0");
export const Record = icon("M12 3.5a8.5 8.5 0 1 1 0 17 8.5 8.5 0 0 1 0-17Z", "M12 9.5a2.5 2.5 0 1 1 0 5 2.5 2.5 0 0 1 0-5Z");
export const Shield = icon("M12 3.5l7 2.5v5.5c0 4.2-2.8 7.5-7 9-4.2-1.5-7-4.8-7-9V6Z");
export const Timer = icon("M12 6.5a7 7 0 1 1 0 14 7 7 0 0 1 0-14Z", "M12 10v3.5l2 1.5", "M9.5 3.5h5");
export const Subtitles = icon(
  "M5.5 5.5h13a2 2 0 0 1 2 2v9a2 2 0 0 1-2 2h-13a2 2 0 0 1-2-2v-9a2 2 0 0 1 2-2Z",
  "M10.5 10.2a2.2 2.2 0 1 0 0 3.6",
  "M17 10.2a2.2 2.2 0 1 0 0 3.6",
);
export const Globe = icon("M12 3.5a8.5 8.5 0 1 1 0 17 8.5 8.5 0 0 1 0-17Z", "M12 3.5c-4.8 4.5-4.8 12.5 0 17 4.8-4.5 4.8-12.5 0-17Z", "M3.5 12h17");
export const Question = icon("M12 3.5a8.5 8.5 0 1 1 0 17 8.5 8.5 0 0 1 0-17Z", "M9.5 9.5a2.5 2.5 0 1 1 3.8 2.1c-.8.5-1.3 1-1.3 1.9", "M12 16.5v.1");
export const Music = icon("M9 17.5V6l10-2v11.5", "M9 17.5a2.5 2.5 0 1 1-5 0 2.5 2.5 0 0 1 5 0Z", "M19 15.5a2.5 2.5 0 1 1-5 0 2.5 2.5 0 0 1 5 0Z");
