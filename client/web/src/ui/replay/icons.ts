import { icon } from "../shared/icons.tsx";

export const Download = icon("M12 3.5v11", "M8 11l4 4 4-4", "M5.5 19.5h13");
export const Brackets = icon("M8.5 5H5v14h3.5", "M15.5 5H19v14h-3.5");
export const Scissors = icon("M6 4a2.5 2.5 0 1 1 0 5 2.5 2.5 0 0 1 0-5Z", "M6 15a2.5 2.5 0 1 1 0 5 2.5 2.5 0 0 1 0-5Z", "M8 8l12 10", "M8 16 20 6");
